/** `vm delete`, `service remove` and `task remove`: one name or several. */

import { UserError } from "../../../base/errors.ts";
import type { VmResponse } from "../../../transport/messages.generated.ts";
import { type WorkloadKind } from "../../../base/workload-name.ts";
import type { Answer } from "../../terminal/answer.ts";
import { type ConfirmFlags, confirmAtTerminal } from "../../terminal/confirm.ts";
import type { DaemonSession } from "../../../client/session/daemon-session.ts";
import { parseName } from "../../../client/values/name.ts";
import { waitForVm } from "../../../client/vms/vm-wait.ts";

export interface Removal {
  readonly kind: WorkloadKind;
  readonly names: readonly string[];
  readonly wait: boolean;
  /** The answer for one removed workload. */
  readonly answer: (name: string, seen: VmResponse) => Answer;
}

/** The names on the command line, without duplicates. It checks all of them before anything is removed. */
export function namesToRemove(kind: WorkloadKind, words: readonly string[]): readonly string[] {
  return [...new Set(words.map((word) => parseName(word, kind === "vm" ? "VM" : kind)))];
}

/** Asks at a terminal. One workload is confirmed by its name, several by all their names. */
export function confirmRemoval(names: readonly string[], flags: ConfirmFlags, lost: string): Promise<void> {
  return confirmAtTerminal(flags, names.join(" "), lost);
}

/** Removes all workloads. If one of several does not exist or is protected, it removes none. */
export async function removeWorkloads(daemon: DaemonSession, { kind, names, wait, answer }: Removal): Promise<Answer> {
  if (names.length > 1) {
    for (const name of names) {
      const { vm } = await daemon.read((client, options) =>
        client[kind].get({ name, read: { consistent: true } }, options),
      );
      if (vm?.settings?.protect === true)
        throw new UserError("WRONG_STATE", `VM ${name} is protected, so none of the VMs was deleted`, {
          next: `Leave it out, or remove the protection: \`blixard vm set ${name} --unset protect\`.`,
        });
    }
  }
  const changes: { readonly name: string; readonly changed: VmResponse }[] = [];
  for (const name of names) {
    const changed = await daemon.write((client, request, options) =>
      kind === "vm" ? client.vm.delete({ request, name }, options) : client[kind].remove({ request, name }, options),
    );
    changes.push({ name, changed });
  }
  const answers: Answer[] = [];
  for (const { name, changed } of changes) {
    const seen = wait ? await waitForVm(daemon, kind === "vm" ? name : `${kind}/${name}`, "gone", changed) : changed;
    answers.push(answer(name, seen));
  }
  return answers.length === 1 ? (answers[0] as Answer) : together(answers);
}

function together(answers: readonly Answer[]): Answer {
  return {
    json: { removed: answers.map(({ json }) => json) },
    text: (paint) => answers.map(({ text }) => text(paint)).join("\n"),
    notes: answers.flatMap(({ notes = [] }) => notes),
  };
}

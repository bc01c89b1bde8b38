/** The keys that work on every page. */

import type { Shell } from "./action.ts";
import { CloseButton, Dialog } from "./dialog.tsx";
import { CreateDialog } from "./plan-dialogs.tsx";

const keys = [
  ["/", "Find a VM, worker or event"],
  ["c", "Create a VM"],
  ["j, k, arrows", "Next and previous row"],
  ["Enter", "Open the row"],
  ["x", "Select the VM of the row"],
  ["Esc", "Close the dialog, or leave the field"],
  ["Ctrl+Shift+Esc, Ctrl+]", "Leave the console or the screen"],
  ["?", "Show these keys"],
];

export function onKey(event: KeyboardEvent, { open, frame }: Shell): void {
  const target = event.target as HTMLElement;
  if (event.defaultPrevented || event.ctrlKey || event.metaKey || event.altKey || document.querySelector("dialog"))
    return;
  const { key } = event;
  const isSearch = target.matches("[type=search]");
  if (key === "Escape" && target.matches("input")) document.querySelector("main")?.focus({ preventScroll: true });
  else if (isSearch && key === "ArrowDown") moveBy(1, target);
  else if (target.matches("input:not(.select), textarea, select")) return;
  else if (key === "x") target.closest("tr")?.querySelector<HTMLElement>(".select")?.click();
  else if (key === "/") document.querySelector<HTMLElement>(".find")?.focus();
  else if (key === "?") open(<KeysDialog />);
  else if (key === "c" && frame.refusals.change === "") open(<CreateDialog />);
  else if (key === "j" || key === "k") moveBy(key === "j" ? 1 : -1, target);
  // Outside of a table, the arrows scroll.
  else if ((key === "ArrowDown" || key === "ArrowUp") && target.closest("tbody"))
    moveBy(key === "ArrowDown" ? 1 : -1, target);
  else return;
  event.preventDefault();
}

function moveBy(step: number, from: HTMLElement): void {
  const rows = [...document.querySelectorAll<HTMLElement>("[data-row], [aria-selected=true]")];
  const at = rows.findIndex((row) => (row.closest("tr") ?? row).contains(from));
  rows[Math.max(0, Math.min(rows.length - 1, at + step))]?.focus();
}

function KeysDialog() {
  return (
    <Dialog title="Keys">
      <dl>
        {keys.map(([key, meaning]) => (
          <>
            <dt>
              <kbd>{key}</kbd>
            </dt>
            <dd>{meaning}</dd>
          </>
        ))}
      </dl>
      <div class="bar">
        <CloseButton label="Close" />
      </div>
    </Dialog>
  );
}

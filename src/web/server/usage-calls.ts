/** The calls with which the page reads the graphs of VMs and workers. */

import type { DaemonSession } from "../../client/session/daemon-session.ts";
import type { Fields } from "./fields.ts";

function usage(service: "vm" | "worker") {
  const run = ({ fields, session }: { readonly fields: Fields; readonly session: DaemonSession }) => {
    const request = { name: fields.text("name"), range: fields.text("range") };
    return session.read((daemon, options) => daemon[service].usage(request, options));
  };
  return { is: "read", run } as const;
}

export const usageCalls = { "Vm.Usage": usage("vm"), "Worker.Usage": usage("worker") };

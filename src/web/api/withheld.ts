/**
 * What the HTTP API does not offer. A token travels with every request and lies in the settings of other systems, so it
 * must not lead to a shell on a worker, or to a credential that outlives it.
 */

const startsProgram = "starts a program on a worker";
const opensWorker = "gives the guest access to its worker";
const readsDataDirectory = "reads trace files in the data directory of a node; an audit export has their lines";
const namesDirectory = "decides in which directories of a worker the daemon writes";
const makesCredential = "creates a credential that could start programs on the workers, and would outlive the token";

/** By `Service.Call`: why the call is not offered. */
export const withheldCalls: Readonly<Record<string, string>> = {
  "Service.Start": startsProgram,
  "Service.Restart": startsProgram,
  "Service.Migrate": startsProgram,
  "Service.Plan": "plans the start of a program on a worker",
  "Task.Submit": startsProgram,
  "Vm.Exec": "can start a program on a worker",
  "Vm.Ssh": "can reach a program on a worker",
  "Cluster.CreateApiToken": "creates a token that would outlive this one",
  "Cluster.SetWeb": "decides who can log in, and names files on the nodes",
  "Cluster.CreateToken": makesCredential,
  "Cluster.CreateUserToken": makesCredential,
  "Worker.AddPool": namesDirectory,
  "Worker.RemovePool": namesDirectory,
  "Worker.ConfirmPool": "lets a recovered cluster fence the VMs of another one",
  "Cluster.ListHeldFiles": readsDataDirectory,
  "Cluster.ReadHeldFile": readsDataDirectory,
};

interface WithheldValue {
  readonly why: string;
  /** Default: all values but zero and the empty ones. */
  readonly values?: readonly string[];
}

/** By `Message.field`: values that are refused, wherever the message is part of a request. */
export const withheldValues: Readonly<Record<string, WithheldValue>> = {
  "VmCreateRequest.driver": { why: startsProgram, values: ["process", "runner"] },
  "VmCreateRequest.run": { why: startsProgram },
  "VmCreateRequest.folders": { why: opensWorker },
  "VmCreateRequest.devices": { why: opensWorker },
  "VmSetRequest.isService": { why: "changes a program on a worker" },
  "MaintenanceRequest.run": { why: startsProgram },
  "AddUserRequest.role": { why: makesCredential, values: ["admin"] },
  "SetUserRoleRequest.role": { why: makesCredential, values: ["admin"] },
};

/** Returns why this value of a field is refused, or null. */
export function whyWithheld(field: string, value: unknown): string | null {
  const rule = withheldValues[field];
  if (rule === undefined) return null;
  const isSet = Array.isArray(value) ? value.length > 0 : Boolean(value);
  return (rule.values?.some((one) => one === value) ?? isSet) ? rule.why : null;
}

export const withheldAdvice = "Use the command line, or the client for TypeScript.";

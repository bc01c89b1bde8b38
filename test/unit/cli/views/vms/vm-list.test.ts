import { describe, expect, test } from "vitest";
import {
  parseColumns as columnsOf,
  parseFilter as filterOf,
  parseOrder,
} from "../../../../../src/cli/views/listing.ts";
import { vmList, vmListing } from "../../../../../src/cli/views/vms/vm-list.ts";
import { parsePublishedPort, formatPublishedPort } from "../../../../../src/client/values/published-port.ts";
import { clusterMembers } from "../../../../../src/cli/views/cluster/cluster-view.ts";
import { serviceList, serviceListing } from "../../../../../src/cli/views/vms/service-view.ts";
import { taskList, taskListing } from "../../../../../src/cli/views/vms/task-view.ts";
import { workerList, workerListing, workerStatus } from "../../../../../src/cli/views/cluster/worker-view.ts";
import type {
  ClusterStatusResponse,
  ReservationListResponse,
  VmListResponse,
  VmView,
  WorkerListResponse,
} from "../../../../../src/transport/messages.generated.ts";
import { withTroubles } from "../../../web/sample-state.ts";

const parseColumns = (text: string) => columnsOf(vmListing, text);
const parseFilter = (text: string) => filterOf(vmListing, text);
const view = (name: string, part: Partial<VmView> = {}): VmView =>
  withTroubles({
    name,
    observed: "running",
    desired: "running",
    ownerName: "n1",
    driver: "qemu",
    cpus: 1,
    memoryMib: 128,
    diskMib: 0,
    image: "default",
    pid: 7,
    exit: "",
    failure: "",
    ...part,
  } as VmView);
const response = {
  vms: [
    view("web"),
    view("db", { observed: "failed", exit: '{"how":"crash","code":1,"signal":null}' }),
    view("old", { observed: "stopped", ownerName: "n2" }),
  ],
  freshness: null,
  truncated: false,
} as VmListResponse;
const plain = (_: unknown, text: string): string => text;
const lines = (
  ...[options]: Parameters<typeof vmList> extends [unknown, (infer O)?] ? [O?] : never
): readonly string[] => vmList(response, options).text(plain)?.split("\n") ?? [];

describe("vm list", () => {
  test("sorts by the value of a column, and puts rows without a value last", () => {
    const vms = [view("vm10", { memoryMib: 2_048 }), view("vm9", { memoryMib: 512, pid: 0 }), view("vm1")];
    const names = (order: string): readonly string[] =>
      (vmList({ ...response, vms }, { sort: parseOrder(vmListing, order) }).json as VmListResponse).vms.map(
        ({ name }) => name,
      );
    expect(names("name")).toEqual(["vm1", "vm9", "vm10"]);
    expect(names("memory")).toEqual(["vm1", "vm9", "vm10"]);
    expect(names("-memory")).toEqual(["vm10", "vm9", "vm1"]);
    expect(names("pid").at(-1)).toBe("vm9");
    expect(names("-pid").at(-1)).toBe("vm9");
    expect(() => parseOrder(vmListing, "-memori")).toThrow(/no column/);
  });

  test("shows the default columns, the chosen ones in their order, or all", () => {
    expect(lines()[0]).toMatch(/^NAME +STATE +OWNER +CPUS +MEMORY +IMAGE$/);
    expect(lines({ columns: parseColumns("ended, name") })).toEqual([
      "ENDED          NAME",
      "-              web",
      "crash, code 1  db",
      "-              old",
    ]);
    expect(lines({ columns: parseColumns("all") })[0]?.split(/ +/)).toHaveLength(Object.keys(vmListing.columns).length);
  });

  const table = (vms: readonly VmView[], columns?: number): readonly string[] => {
    const paint = Object.assign((_: unknown, text: string) => text, columns === undefined ? {} : { columns });
    return (
      vmList({ ...response, vms })
        .text(paint)
        ?.split("\n") ?? []
    );
  };
  const withDetails = (name: string, details: object): VmView => view(name, { details: JSON.stringify(details) });

  test.each([
    ["running", "running", undefined, "running"],
    ["starting", "running", undefined, "starting"],
    ["running", "stopped", undefined, "running (stopping)"],
    ["stopping", "stopped", undefined, "stopping"],
    ["paused", "running", undefined, "paused (resuming)"],
    ["unreachable", "deleted", undefined, "unreachable (deleting)"],
    ["failed", "stopped", undefined, "failed"],
    ["pending", "stopped", undefined, "stopped"],
    ["pending", "running", undefined, "pending"],
    ["running", "running", "unhealthy", "running (unhealthy)"],
  ])("has one column for the state: %s, wanted %s, health %s", (observed, desired, health, state) => {
    const [, row = ""] = table([view("web", { observed, desired, details: JSON.stringify({ health }) })]);
    expect(row.split(/ {2,}/).slice(0, 3)).toEqual(["web", state, "n1"]);
  });

  test.each([undefined, 80])("fits 80 columns with whole names and addresses (terminal: %s)", (columns) => {
    for (let length = 1; length <= 48; length += 1) {
      const name = "x".repeat(length);
      const vms = [withDetails(name, { addresses: ["192.168.100.200", "fd00:1234:5678:9abc::200"] }), view("db")];
      const rows = table(vms, columns);
      expect(rows.filter((row) => row.length > 80)).toEqual([]);
      expect(rows[1]).toMatch(new RegExp(`^${name} +running .*192.168.100.200(, fd00:1234:5678:9abc::200| \\+1)$`));
    }
  });

  test("leaves columns out only while it is too wide, and never shortens a name", () => {
    const vms = [withDetails("x".repeat(63), { addresses: ["10.100.0.2"] })];
    expect(table(vms, 200)[0]).toMatch(/^NAME +STATE +OWNER +CPUS +MEMORY +IMAGE +ADDRESSES$/);
    expect(table(vms, 40)[1]).toBe(`${"x".repeat(63)}  running  10.100.0.2`);
  });

  test("says below the table why VMs wait, once for each reason", () => {
    const waiting = [..."abcdefg"].map((name) => withDetails(name, { waiting: "waits for n2" }));
    const rows = table([...waiting, view("web"), withDetails("db", { waiting: "waits for room" })]);
    expect(rows.slice(10)).toEqual(["", "a, b, c, d, e and 2 more: waits for n2", "db: waits for room"]);
  });

  test("shows the VMs that match every filter; in JSON they have all fields", () => {
    expect(lines({ filter: [parseFilter("observed=failed,stopped"), parseFilter("owner=n1")] }).slice(1)).toEqual([
      expect.stringMatching(/^db /),
    ]);
    const none = vmList(response, { filter: [parseFilter("image=other")] });
    expect([none.text(plain), none.notes]).toEqual([null, expect.arrayContaining(["no VM matches the filters"])]);
    expect(vmList(response, { filter: [parseFilter("name=web")] }).json).toMatchObject({
      vms: [{ name: "web", pid: 7 }],
    });
  });

  test.each([
    ["nmae", "name"],
    ["", "There are"],
    ["name,name ,x", "There are"],
  ])("columns %j are refused with a hint", (text, hint) => {
    expect(() => parseColumns(text)).toThrow(
      expect.objectContaining({ code: "INVALID_ARGUMENT", place: { next: expect.stringContaining(hint) } }),
    );
  });

  test.each(["observed", "=x", "observed=", "observed=a,,b", "cpus=1"])("the filter %j is refused", (text) => {
    expect(() => parseFilter(text)).toThrow(expect.objectContaining({ code: "INVALID_ARGUMENT" }));
  });
});

describe("published ports", () => {
  test.each([
    ["8080:80", "127.0.0.1:8080:80"],
    ["0.0.0.0:53:5353", "0.0.0.0:53:5353"],
    ["udp:10.0.0.1:53:53", "udp:10.0.0.1:53:53"],
  ])("%s is parsed", (text, shown) => {
    expect(formatPublishedPort(parsePublishedPort(text))).toBe(shown);
  });

  test.each([
    "80",
    "0:80",
    "65536:80",
    "80:0",
    "256.0.0.1:80:80",
    "sctp:80:80",
    "host:80:80",
    "80:80,hostfwd=x",
    " 80:80",
    "80:80\n",
  ])("%j is refused", (text) => {
    expect(() => parsePublishedPort(text)).toThrow(expect.objectContaining({ code: "INVALID_ARGUMENT" }));
  });
});

describe("other lists", () => {
  const workers = {
    workers: [worker("n1", ["zone=a", "disk=fast"]), worker("n2", ["zone=b"])],
    freshness: null,
  } as unknown as WorkerListResponse;

  test("support columns and filters; one of several values must match", () => {
    const choice = {
      columns: columnsOf(workerListing, "name,labels"),
      filter: [filterOf(workerListing, "labels=disk=fast,zone=c")],
    };
    expect(workerList(workers, choice).text(plain)).toBe("NAME  LABELS\nn1    zone=a,disk=fast");
    expect(workerList(workers, choice).json).toMatchObject({ workers: [{ name: "n1" }] });
    const group = {
      leaderId: "1",
      members: [
        { id: "1", name: "a", role: "voter", address: "x", preferred: false, matchIndex: null, heardMs: null },
        { id: "2", name: "b", role: "learner", address: "y", preferred: false, matchIndex: 3, heardMs: 7 },
      ],
    };
    const members = { clusterId: "c", group, freshness: null } as unknown as ClusterStatusResponse;
    expect(
      clusterMembers(members, { columns: ["name", "role"], filter: [{ field: "role", values: ["leader"] }] }).text(
        plain,
      ),
    ).toBe("NAME  ROLE\na     voter, leader");
    expect(clusterMembers(members).text(plain)?.split("\n")).toHaveLength(3);
  });

  const program = (name: string, state: string, part: Partial<VmView> = {}, more: object = {}) =>
    view(name, {
      ownerId: "1",
      details: JSON.stringify({ state, run: { argv: ["sleep", "9"] }, timeoutMs: 1_000, ...more }),
      ...part,
    });

  test("services: default or chosen columns; the filter for a state ignores operations in progress", () => {
    const vms = [
      program("web", "running", {}, { labels: ["tier=a", "x=y"], attempts: 2 }),
      program("api", "running", { observed: "starting" }),
      program("old", "stopped", { observed: "stopped", ownerName: "n2" }),
    ];
    const services = { vms, freshness: null } as unknown as VmListResponse;
    const filter = (...texts: readonly string[]) => texts.map((text) => filterOf(serviceListing, text));
    expect(serviceList(services).text(plain)?.split("\n").slice(0, 2)).toEqual([
      expect.stringMatching(/^NAME +STATE +WANTED +WORKER +RESTARTS +PROGRAM$/),
      expect.stringMatching(/^web +running +running +n1 +2 +sleep 9$/),
    ]);
    expect(
      serviceList(services, { columns: columnsOf(serviceListing, "state,name"), filter: filter("state=running") }).text(
        plain,
      ),
    ).toBe("STATE               NAME\nrunning             web\nrunning (starting)  api");
    expect(serviceList(services, { filter: filter("state=running", "observed=starting") }).json).toMatchObject({
      services: [{ name: "api", pid: 7 }],
    });
    expect(serviceList(services, { filter: filter("labels=x=y") }).json).toMatchObject({ services: [{ name: "web" }] });
    const none = serviceList(services, { filter: filter("worker=n3") });
    expect([none.text(plain), none.notes]).toEqual([null, ["no service matches the filters"]]);
    const checked = serviceList({ ...services, vms: [program("web", "running", {}, { health: "healthy" })] });
    expect(checked.text(plain)).toMatch(/^NAME +STATE +HEALTH +WANTED/);
  });

  test("tasks: columns and filters, combined with --state", () => {
    const vms = [
      program("sum", "completed", { exit: '{"how":"exited","code":0,"signal":null}' }),
      program("bad", "failed", { failure: "no such file", ownerName: "n2" }),
      program("worse", "failed"),
    ];
    const tasks = { vms, freshness: null } as unknown as VmListResponse;
    const filter = [filterOf(taskListing, "worker=n2")];
    expect(taskList(tasks, []).text(plain)?.split("\n").slice(0, 2)).toEqual([
      expect.stringMatching(/^NAME +STATE +ATTEMPT +EXIT +WORKER +PROGRAM$/),
      expect.stringMatching(/^sum +completed +1 of 1 +exited, code 0 +n1 +sleep 9$/),
    ]);
    expect(taskList(tasks, ["failed"], { columns: columnsOf(taskListing, "failure,name"), filter }).text(plain)).toBe(
      "FAILURE       NAME\nno such file  bad",
    );
    expect(taskList(tasks, ["failed", "pending"]).json).toMatchObject({ tasks: [{ name: "bad" }, { name: "worse" }] });
    expect(taskList(tasks, ["completed"], { filter }).notes).toEqual(["no task matches the filters"]);
    expect(() => filterOf(taskListing, "stat=failed")).toThrow(
      expect.objectContaining({
        code: "INVALID_ARGUMENT",
        place: { next: expect.stringContaining("Did you mean state?") },
      }),
    );
  });
});

test("worker status includes the resources that live migrations reserve", () => {
  const reservation = (vm: string, nodeId: string, part: object = {}) => ({
    vm,
    uuid: vm,
    nodeId,
    nodeName: nodeId,
    toId: "",
    generation: 1,
    state: "confirmed",
    cpus: 2,
    memoryMib: 512,
    sinceIndex: 3,
    deadlineMs: 0,
    ttlMs: 0,
    ...part,
  });
  const at = (appliedIndex: number) => ({ nodeId: "n1", appliedIndex, stale: false });
  const workers = { workers: [worker("n1", []), worker("n2", [])], freshness: at(8) } as unknown as WorkerListResponse;
  const reservations = [
    reservation("web", "n1", { state: "held", deadlineMs: 1_000 }),
    reservation("service/web", "n2"),
    reservation("moves", "n2", { toId: "n1" }),
  ];
  const taken = { reservations, freshness: at(7) } as unknown as ReservationListResponse;
  const status = workerStatus("n1", workers, taken);
  expect(status.json).toMatchObject({
    name: "n1",
    freeCpus: 1,
    reservations: [
      { vm: "web", nodeId: "n1" },
      { vm: "moves", nodeId: "n2", toId: "n1" },
    ],
    freshness: { appliedIndex: 7 },
  });
  expect(status.text(plain)?.split("\n").slice(-4)).toEqual([
    "reserved",
    "  VM     STATE                  CPUS   MEMORY  UNTIL",
    "  web    held                      2  512 MiB  1970-01-01T00:00:01.000Z",
    "  moves  confirmed, comes here     2  512 MiB  -",
  ]);
  expect(workerStatus("n2", workers, taken).text(plain)).toMatch(/service\/web +confirmed +2/);
  const free = workerStatus("n1", workers, { ...taken, reservations: [] });
  expect([free.json, free.text(plain)]).toEqual([
    expect.objectContaining({ reservations: [] }),
    expect.not.stringContaining("reserved"),
  ]);
  expect(() => workerStatus("n3", workers, taken)).toThrow(expect.objectContaining({ code: "NOT_FOUND" }));
});

function worker(name: string, labels: readonly string[]): object {
  return {
    name,
    nodeId: name,
    admin: "active",
    health: "healthy",
    troubles: [],
    vms: 0,
    cpus: 1,
    freeCpus: 1,
    memoryMib: 1,
    freeMemoryMib: 1,
    diskMib: 1,
    freeDiskMib: 1,
    drivers: [],
    labels,
    bridges: [],
    qemu: null,
    staying: [],
    snapshotCount: 0,
    snapshotMib: 0,
    leftSnapshots: [],
    blockedFailovers: [],
    silentMs: 0,
  };
}

/** The words that users know from `qm` of Proxmox VE, `virsh` and `incus`, with what they are called here. */

type Meanings = Readonly<Record<string, readonly string[]>>;

/** Verbs with the same meaning. */
export const verbSynonyms: readonly (readonly string[])[] = [
  ["list", "ls", "ps"],
  ["delete", "remove", "rm", "del", "destroy", "undefine"],
  ["create", "add", "new", "launch", "define"],
  ["migrate", "move", "mv"],
  ["status", "inspect", "show", "info", "config", "get"],
  ["stop", "shutdown", "poweroff", "halt"],
  ["restart", "reboot", "reset"],
  ["pause", "suspend", "freeze"],
  ["resume", "unpause", "unfreeze"],
  ["restore", "rollback", "revert"],
  ["clone", "copy", "cp"],
  ["set", "edit", "update", "modify"],
  ["logs", "log"],
  ["drain", "evacuate", "cordon"],
  ["undrain", "uncordon"],
];

/** The topics in which to look for a verb, if the typed one lacks it or is none. */
export const relatedTopics: Meanings = {
  node: ["worker", "cluster"],
  worker: ["node"],
  host: ["worker", "node"],
  member: ["cluster", "node"],
  cluster: ["worker"],
  instance: ["vm"],
  guest: ["vm"],
  domain: ["vm"],
  disk: ["volume"],
  vol: ["volume"],
  storage: ["pool"],
  net: ["network"],
  backup: ["vm"],
  template: ["image"],
};

/** Flags with the same meaning. */
export const flagSynonyms: readonly (readonly string[])[] = [
  ["memory", "ram", "mem"],
  ["cpus", "cores", "vcpus", "vcpu", "sockets", "smp"],
  ["to", "node", "worker", "target", "host", "dest", "destination"],
  ["storage", "pool", "targetstorage", "target-storage"],
  ["live", "online"],
  ["disk", "size", "disk-size"],
  ["network", "net", "net0", "nic", "bridge"],
  ["image", "template"],
  ["cdrom", "iso"],
  ["ssh-key", "sshkeys", "sshkey"],
  ["firmware", "bios"],
  ["os", "ostype", "os-variant"],
  ["label", "tags", "tag"],
  ["yes", "y", "force", "f"],
  ["follow", "watch", "f"],
  ["json", "format", "output", "output-format", "o"],
];

/** Commands that the tables above do not lead to. A key without a topic also counts after `vm`. */
export const commandMeanings: Meanings = {
  status: ["cluster status", "vm status"],
  health: ["cluster health"],
  "cluster list": ["cluster members"],
  "cluster ls": ["cluster members"],
  members: ["cluster members"],
  "worker add": ["worker register"],
  "node add": ["cluster token", "join"],
  "backup create": ["vm backup", "backup schedule"],
  snapshot: ["snapshot create", "snapshot list"],
  snapshots: ["snapshot list"],
  volume: ["volume create", "volume list"],
  // It deletes a VM in `qm`, and powers it off in `virsh`.
  destroy: ["vm delete", "vm kill"],
  shell: ["vm exec", "vm ssh"],
  // qm
  listsnapshot: ["snapshot list"],
  delsnapshot: ["snapshot delete"],
  rollback: ["snapshot restore"],
  "vm rollback": ["snapshot restore"],
  terminal: ["vm console"],
  vncproxy: ["vm vnc"],
  "guest exec": ["vm exec"],
  importdisk: ["vm import", "image import"],
  importovf: ["vm import"],
  "move-disk": ["vm migrate"],
  "disk move": ["vm migrate"],
  "disk resize": ["vm resize"],
  "volume resize": ["vm resize"],
  template: ["vm clone", "image import"],
  vzdump: ["vm backup"],
  qmrestore: ["vm restore"],
  // virsh
  dominfo: ["vm status"],
  domstate: ["vm status"],
  domifaddr: ["vm status"],
  domstats: ["vm top"],
  domrename: ["vm rename"],
  domblklist: ["volume list"],
  dumpxml: ["vm inspect", "export"],
  setmem: ["vm set"],
  setvcpus: ["vm set"],
  blockresize: ["vm resize"],
  vncdisplay: ["vm vnc"],
  nodeinfo: ["worker status"],
  "attach-disk": ["volume create", "volume attach"],
  "detach-disk": ["volume detach"],
  "snapshot-create-as": ["snapshot create"],
  "virt-install": ["vm create"],
  // incus
  "config set": ["vm set"],
  "config edit": ["vm set"],
  "image copy": ["image pull", "image import"],
  monitor: ["events"],
};

/** For each program that users may type after `blixard`: its words that mean something else here. */
export const programMeanings: Readonly<Record<string, Meanings>> = {
  qm: { status: ["vm status"], destroy: ["vm delete"], stop: ["vm kill", "vm stop"], monitor: ["vm console"] },
  virsh: { destroy: ["vm kill"], event: ["events"] },
  incus: {
    init: ["vm create"],
    export: ["vm backup"],
    import: ["vm restore"],
    restore: ["snapshot restore"],
    "cluster restore": ["worker undrain"],
  },
};

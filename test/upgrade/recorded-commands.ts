/** Commands as scripts for `7f81afda` have them, in their order. Never adapt one to a later release. */

import type { Topic } from "./cluster-effects.ts";
import { quietMinute } from "./recorded-requests.ts";

const nightly = `backup schedule nightly --at ${quietMinute / 60}:00 --zone UTC --to /nonexistent --local`;

/** By the topic that shows their effects. Each object is called `one`. */
export const recordedCommands: Readonly<Partial<Record<Topic, readonly string[]>>> = {
  worker: [
    "worker register --cpus 77 --memory 512 --disk 777 --label zone=a",
    "worker register",
    "worker register --memory 1024",
    "worker register --cpus 0",
    "worker register --memory 0",
    "worker register --disk 0",
    "worker register --reset --cpus 77",
    "worker register --cpus 1000 --memory 4096 --disk 777 --label zone=b",
    "worker drain n1",
    "worker undrain n1",
  ],
  key: [
    "kv put /one first",
    "kv put /one ",
    "kv cas /one second --if-version 0",
    "kv cas /one second --if-version 2",
    "kv delete /one --if-version 0",
    "kv delete /one",
    "kv delete /one",
  ],
  project: [
    "project create one --cpus 4 --memory 1GiB",
    "project set one --cpus 0",
    "project set one --memory none --vms 0",
    "project set one",
    "project delete one",
  ],
  network: [
    "network create one",
    "network delete one",
    "network create one --range 10.9.0.0/24 --bridge br9 --pool 10.9.0.10-10.9.0.20 --vlan 0",
    "network create one --range 10.9.0.0/24 --bridge br9 --pool 10.9.0.10-10.9.0.20",
  ],
  schedules: [
    `${nightly} --vms all --keep 7d,4w --parallel 2 --bandwidth 5MiB --test weekly`,
    `${nightly} --cluster`,
    `${nightly} --vms absent --keep 0`,
    `${nightly} --vms absent --parallel 0`,
    `${nightly} --vms absent`,
    nightly,
  ],
  vm: [
    "vm create one --no-start --cpus 0",
    "vm create one --no-start --memory 0",
    "vm create one --no-start --disk 0 --priority 0 --restart-limit 0 --replicas 0",
    "vm set one --cpus 2 --memory 256 --label app=web --restart always --restart-limit 3 --restart-backoff 2s",
    "vm set one --restart-limit 0",
    "vm set one --restart on-failure",
    "vm set one --priority 5 --description shop --publish 28080:80 --health tcp:80 --hostname shop",
    "vm set one --health-threshold 5",
    "vm set one --priority 0 --description ",
    "vm set one --boot-deadline 0s",
    "vm set one --unset health --unset publish --no-labels",
    "vm set one --disk 0",
    "vm set one --disk 2 --volume logs=1",
    "vm set one --spread zone --apart app=db",
    "vm set one --unset placement",
    "vm set one",
    "volume detach one logs",
    "vm delete one --wait",
    "vm create one --no-start --driver process --disk 2",
    "vm delete one --wait",
    "vm create one --no-start --driver process --disk 2 --failover lease",
  ],
};

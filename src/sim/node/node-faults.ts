/**
 * Injects faults into one node: its process, its disk or its clock. Each fault also schedules its own end, so that
 * steps are independent.
 */

import { unreachable } from "../../base/assert.ts";
import type { SimulatedNode } from "./node.ts";
import type { NodeFault } from "../faults/scenario-step.ts";
import type { SimulationParts } from "../simulation-parts.ts";

/** Executes a step. `onFault` is called when the fault happens, which may be later or never. */
export function injectNodeFault(
  parts: SimulationParts,
  node: SimulatedNode,
  step: NodeFault,
  onFault: () => void,
): void {
  switch (step.do) {
    case "crash":
      onFault();
      node.crash(step.fate ?? (step.keep === true ? "kept" : "lost"));
      if (step.restartMs !== undefined) startLater(parts, node, step.restartMs);
      return;
    case "crash-at-write":
      return crashAtWrite(parts, node, step, onFault);
    case "crash-at-point":
      return crashAtPoint(parts, node, step, onFault);
    case "pause":
      onFault();
      node.pause();
      if (step.forMs !== undefined) parts.world.scheduler.after(step.forMs, () => node.resume());
      return;
    case "fsync-error":
      onFault();
      node.trouble = { kind: "fsync-error", skip: step.skip, fate: step.fate };
      return;
    case "full-disk":
      return fillDisk(parts, node, step.forMs, onFault);
    case "bit-flip":
      return flipBit(parts, node, step, onFault);
    case "lose-disk":
      return loseDisk(parts, node, step.restartMs, onFault);
    case "clock":
      onFault();
      return node.clock.setRate(step.rate, step.jumpMs);
    default:
      return unreachable(step);
  }
}

function startLater({ world }: SimulationParts, node: SimulatedNode, afterMs: number): void {
  world.scheduler.after(afterMs, () => node.start());
}

function crashAtWrite(
  parts: SimulationParts,
  node: SimulatedNode,
  step: Extract<NodeFault, { do: "crash-at-write" }>,
  onFault: () => void,
): void {
  let left = step.skip;
  node.onWrite = () => {
    left -= 1;
    if (left >= 0) return;
    node.onWrite = null;
    parts.world.scheduler.after(step.afterMs ?? 0, () => {
      onFault();
      node.crash(step.fate ?? (step.keep ? "kept" : "lost"));
      startLater(parts, node, step.restartMs);
    });
  };
}

function crashAtPoint(
  parts: SimulationParts,
  node: SimulatedNode,
  step: Extract<NodeFault, { do: "crash-at-point" }>,
  onFault: () => void,
): void {
  let left = step.skip;
  node.onPoint = (point) => {
    if (point !== step.point) return null;
    left -= 1;
    if (left >= 0) return null;
    node.onPoint = null;
    onFault();
    startLater(parts, node, step.restartMs);
    return step.fate;
  };
}

/** All writes fail until there is space again. A node that is started in the meantime stops at its next write. */
function fillDisk(parts: SimulationParts, node: SimulatedNode, forMs: number, onFault: () => void): void {
  onFault();
  node.trouble = { kind: "full" };
  parts.world.scheduler.after(forMs, () => {
    if (node.trouble?.kind === "full") node.trouble = null;
  });
}

function flipBit(
  parts: SimulationParts,
  node: SimulatedNode,
  step: Extract<NodeFault, { do: "bit-flip" }>,
  onFault: () => void,
): void {
  node.crash("kept");
  if (node.state !== "down") return;
  onFault();
  node.wasDamaged = true;
  node.disk.flipBit(step.lot);
  startLater(parts, node, step.restartMs);
}

function loseDisk(parts: SimulationParts, node: SimulatedNode, restartMs: number, onFault: () => void): void {
  node.crash("lost");
  if (node.state !== "down") return;
  onFault();
  if (parts.world.planted?.reusesIdentity) {
    node.disk.wipe();
    return startLater(parts, node, restartMs);
  }
  node.state = "lost";
  parts.world.scheduler.after(restartMs, () => parts.replace(node, false));
}

/**
 * Crashes the daemon with some probability between the trace line about a start and the start itself, and restarts it
 * later. Returns true if it crashed.
 */
export function mayCrashInLaunch(node: SimulatedNode): boolean {
  const { chance, world } = node;
  if (!chance.happens(world.launchCrashChance)) return false;
  node.crash("lost");
  world.scheduler.after(chance.between(100, 1_000), () => node.start());
  return true;
}

// Generated from blixard.proto by `npx tsx src/transport/generate.ts`. Do not edit.

import { type Init, method } from "./wire.ts";
import type { Reader, Writer } from "./wire-buffer.ts";

const none: readonly never[] = [];
const noBytes = Buffer.alloc(0);

export type RaftKind =
  | "RAFT_KIND_UNSPECIFIED"
  | "PRE_VOTE_REQUEST"
  | "PRE_VOTE_RESPONSE"
  | "REQUEST_VOTE_REQUEST"
  | "REQUEST_VOTE_RESPONSE"
  | "APPEND_ENTRIES_REQUEST"
  | "APPEND_ENTRIES_RESPONSE"
  | "INSTALL_SNAPSHOT_REQUEST"
  | "TIMEOUT_NOW_REQUEST"
  | "REMOVED_NOTICE"
  | "READ_INDEX_REQUEST"
  | "READ_INDEX_RESPONSE"
  | "RELAY_REQUEST";

const raftKindNumbers: Readonly<Record<RaftKind, number>> = {
  RAFT_KIND_UNSPECIFIED: 0,
  PRE_VOTE_REQUEST: 1,
  PRE_VOTE_RESPONSE: 2,
  REQUEST_VOTE_REQUEST: 3,
  REQUEST_VOTE_RESPONSE: 4,
  APPEND_ENTRIES_REQUEST: 5,
  APPEND_ENTRIES_RESPONSE: 6,
  INSTALL_SNAPSHOT_REQUEST: 7,
  TIMEOUT_NOW_REQUEST: 8,
  REMOVED_NOTICE: 9,
  READ_INDEX_REQUEST: 10,
  READ_INDEX_RESPONSE: 11,
  RELAY_REQUEST: 12,
};

const raftKindNames: readonly RaftKind[] = ["RAFT_KIND_UNSPECIFIED", "PRE_VOTE_REQUEST", "PRE_VOTE_RESPONSE", "REQUEST_VOTE_REQUEST", "REQUEST_VOTE_RESPONSE", "APPEND_ENTRIES_REQUEST", "APPEND_ENTRIES_RESPONSE", "INSTALL_SNAPSHOT_REQUEST", "TIMEOUT_NOW_REQUEST", "REMOVED_NOTICE", "READ_INDEX_REQUEST", "READ_INDEX_RESPONSE", "RELAY_REQUEST"];

/** A number that this version does not know reads as zero. */
function raftKindOf(number: number): RaftKind {
  return raftKindNames[number] ?? "RAFT_KIND_UNSPECIFIED";
}

export interface ProgramLevels {
  readonly least: number;
  readonly most: number;
  readonly version: string;
  readonly level: number;
  readonly sinceMs: number;
  readonly held: number;
}

export function writeProgramLevels(writer: Writer, message: Init<ProgramLevels>): void {
  if (message.least) writer.uint(8, message.least);
  if (message.most) writer.uint(16, message.most);
  if (message.version) writer.string(26, message.version);
  if (message.level) writer.uint(32, message.level);
  if (message.sinceMs) writer.double(41, message.sinceMs);
  if (message.held) writer.uint(48, message.held);
}

export function readProgramLevels(reader: Reader, end: number): ProgramLevels {
  let least: number = 0;
  let most: number = 0;
  let version: string = "";
  let level: number = 0;
  let sinceMs: number = 0;
  let held: number = 0;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 8:
        least = reader.uint();
        break;
      case 16:
        most = reader.uint();
        break;
      case 26:
        version = reader.string("version");
        break;
      case 32:
        level = reader.uint();
        break;
      case 41:
        sinceMs = reader.double();
        break;
      case 48:
        held = reader.uint();
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { least, most, version, level, sinceMs, held };
}

export interface Hello {
  readonly clusterId: string;
  readonly nodeId: string;
  readonly address: string;
  readonly incarnation: number;
  readonly epoch: number;
  readonly program: ProgramLevels | null;
  readonly configurationIndex: number;
  readonly instance: string;
}

export function writeHello(writer: Writer, message: Init<Hello>): void {
  if (message.clusterId) writer.string(10, message.clusterId);
  if (message.nodeId) writer.string(18, message.nodeId);
  if (message.address) writer.string(26, message.address);
  if (message.incarnation) writer.uint(32, message.incarnation);
  if (message.epoch) writer.uint(40, message.epoch);
  if (message.program !== undefined && message.program !== null) writer.nested(50, writeProgramLevels, message.program);
  if (message.configurationIndex) writer.uint(56, message.configurationIndex);
  if (message.instance) writer.string(66, message.instance);
}

export function readHello(reader: Reader, end: number): Hello {
  let clusterId: string = "";
  let nodeId: string = "";
  let address: string = "";
  let incarnation: number = 0;
  let epoch: number = 0;
  let program: ProgramLevels | null = null;
  let configurationIndex: number = 0;
  let instance: string = "";
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        clusterId = reader.string("cluster_id");
        break;
      case 18:
        nodeId = reader.string("node_id");
        break;
      case 26:
        address = reader.string("address");
        break;
      case 32:
        incarnation = reader.uint();
        break;
      case 40:
        epoch = reader.uint();
        break;
      case 50:
        program = reader.nested(readProgramLevels);
        break;
      case 56:
        configurationIndex = reader.uint();
        break;
      case 66:
        instance = reader.string("instance");
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { clusterId, nodeId, address, incarnation, epoch, program, configurationIndex, instance };
}

export type PeerFrameFrame =
  | { readonly kind: "hello"; readonly value: Hello }
  | { readonly kind: "raft"; readonly value: RaftFrame }
  | { readonly kind: "forwardRequest"; readonly value: ForwardRequest }
  | { readonly kind: "forwardResponse"; readonly value: ForwardResponse };

export interface PeerFrame {
  readonly more: readonly PeerFrame[];
  readonly frame: PeerFrameFrame | null;
}

export function writePeerFrame(writer: Writer, message: Init<PeerFrame>): void {
  for (const item of message.more ?? []) writer.nested(42, writePeerFrame, item);
  const frame = message.frame;
  switch (frame?.kind) {
    case "hello":
      writer.nested(10, writeHello, frame.value);
      break;
    case "raft":
      writer.nested(18, writeRaftFrame, frame.value);
      break;
    case "forwardRequest":
      writer.nested(26, writeForwardRequest, frame.value);
      break;
    case "forwardResponse":
      writer.nested(34, writeForwardResponse, frame.value);
      break;
    case undefined:
      break;
  }
}

export function readPeerFrame(reader: Reader, end: number): PeerFrame {
  let more: PeerFrame[] | undefined;
  let frame: PeerFrameFrame | null = null;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        frame = { kind: "hello", value: reader.nested(readHello) };
        break;
      case 18:
        frame = { kind: "raft", value: reader.nested(readRaftFrame) };
        break;
      case 26:
        frame = { kind: "forwardRequest", value: reader.nested(readForwardRequest) };
        break;
      case 34:
        frame = { kind: "forwardResponse", value: reader.nested(readForwardResponse) };
        break;
      case 42:
        (more ??= []).push(reader.nested(readPeerFrame));
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { more: more ?? none, frame };
}

export interface RaftFrame {
  readonly group: string;
  readonly from: string;
  readonly to: string;
  readonly kind: RaftKind;
  readonly term: number;
  readonly clock: number;
  readonly index: number;
  readonly logTerm: number;
  readonly flag: boolean;
  readonly leaderCommit: number;
  readonly round: number;
  readonly entries: Buffer;
  readonly promiseMs: number;
  readonly question: number;
  readonly relay: string;
  readonly learner: string;
  readonly lastIndex: number;
}

export function writeRaftFrame(writer: Writer, message: Init<RaftFrame>): void {
  if (message.group) writer.string(10, message.group);
  if (message.from) writer.string(18, message.from);
  if (message.to) writer.string(26, message.to);
  if (message.kind) writer.uint(32, raftKindNumbers[message.kind]);
  if (message.term) writer.uint(40, message.term);
  if (message.clock) writer.uint(48, message.clock);
  if (message.index) writer.uint(56, message.index);
  if (message.logTerm) writer.uint(64, message.logTerm);
  if (message.flag) writer.bool(72, message.flag);
  if (message.leaderCommit) writer.uint(80, message.leaderCommit);
  if (message.round) writer.uint(88, message.round);
  if (message.entries !== undefined && message.entries.length > 0) writer.bytes(98, message.entries);
  if (message.promiseMs) writer.uint(104, message.promiseMs);
  if (message.question) writer.uint(112, message.question);
  if (message.relay) writer.string(122, message.relay);
  if (message.learner) writer.string(130, message.learner);
  if (message.lastIndex) writer.uint(136, message.lastIndex);
}

export function readRaftFrame(reader: Reader, end: number): RaftFrame {
  let group: string = "";
  let from: string = "";
  let to: string = "";
  let kind: RaftKind = "RAFT_KIND_UNSPECIFIED";
  let term: number = 0;
  let clock: number = 0;
  let index: number = 0;
  let logTerm: number = 0;
  let flag: boolean = false;
  let leaderCommit: number = 0;
  let round: number = 0;
  let entries: Buffer = noBytes;
  let promiseMs: number = 0;
  let question: number = 0;
  let relay: string = "";
  let learner: string = "";
  let lastIndex: number = 0;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        group = reader.string("group");
        break;
      case 18:
        from = reader.string("from");
        break;
      case 26:
        to = reader.string("to");
        break;
      case 32:
        kind = raftKindOf(reader.uint());
        break;
      case 40:
        term = reader.uint();
        break;
      case 48:
        clock = reader.uint();
        break;
      case 56:
        index = reader.uint();
        break;
      case 64:
        logTerm = reader.uint();
        break;
      case 72:
        flag = reader.bool();
        break;
      case 80:
        leaderCommit = reader.uint();
        break;
      case 88:
        round = reader.uint();
        break;
      case 98:
        entries = reader.bytes();
        break;
      case 104:
        promiseMs = reader.uint();
        break;
      case 112:
        question = reader.uint();
        break;
      case 122:
        relay = reader.string("relay");
        break;
      case 130:
        learner = reader.string("learner");
        break;
      case 136:
        lastIndex = reader.uint();
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { group, from, to, kind, term, clock, index, logTerm, flag, leaderCommit, round, entries, promiseMs, question, relay, learner, lastIndex };
}

export interface ForwardRequest {
  readonly group: string;
  readonly id: number;
  readonly body: Buffer;
  readonly timeoutMs: number;
}

export function writeForwardRequest(writer: Writer, message: Init<ForwardRequest>): void {
  if (message.group) writer.string(10, message.group);
  if (message.id) writer.uint(16, message.id);
  if (message.body !== undefined && message.body.length > 0) writer.bytes(26, message.body);
  if (message.timeoutMs) writer.uint(32, message.timeoutMs);
}

export function readForwardRequest(reader: Reader, end: number): ForwardRequest {
  let group: string = "";
  let id: number = 0;
  let body: Buffer = noBytes;
  let timeoutMs: number = 0;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        group = reader.string("group");
        break;
      case 16:
        id = reader.uint();
        break;
      case 26:
        body = reader.bytes();
        break;
      case 32:
        timeoutMs = reader.uint();
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { group, id, body, timeoutMs };
}

export interface ForwardResponse {
  readonly group: string;
  readonly id: number;
  readonly body: Buffer;
  readonly error: ErrorDetail | null;
}

export function writeForwardResponse(writer: Writer, message: Init<ForwardResponse>): void {
  if (message.group) writer.string(10, message.group);
  if (message.id) writer.uint(16, message.id);
  if (message.body !== undefined && message.body.length > 0) writer.bytes(26, message.body);
  if (message.error !== undefined && message.error !== null) writer.nested(34, writeErrorDetail, message.error);
}

export function readForwardResponse(reader: Reader, end: number): ForwardResponse {
  let group: string = "";
  let id: number = 0;
  let body: Buffer = noBytes;
  let error: ErrorDetail | null = null;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        group = reader.string("group");
        break;
      case 16:
        id = reader.uint();
        break;
      case 26:
        body = reader.bytes();
        break;
      case 34:
        error = reader.nested(readErrorDetail);
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { group, id, body, error };
}

export interface PullSnapshotRequest {
  readonly group: string;
  readonly nodeId: string;
  readonly clusterId: string;
  readonly atLeastIndex: number;
  readonly resume: string;
  readonly received: number;
  readonly epoch: number;
  readonly packed: boolean;
  readonly program: ProgramLevels | null;
}

export function writePullSnapshotRequest(writer: Writer, message: Init<PullSnapshotRequest>): void {
  if (message.group) writer.string(10, message.group);
  if (message.nodeId) writer.string(18, message.nodeId);
  if (message.clusterId) writer.string(26, message.clusterId);
  if (message.atLeastIndex) writer.uint(32, message.atLeastIndex);
  if (message.resume) writer.string(42, message.resume);
  if (message.received) writer.uint(48, message.received);
  if (message.epoch) writer.uint(56, message.epoch);
  if (message.packed) writer.bool(64, message.packed);
  if (message.program !== undefined && message.program !== null) writer.nested(74, writeProgramLevels, message.program);
}

export function readPullSnapshotRequest(reader: Reader, end: number): PullSnapshotRequest {
  let group: string = "";
  let nodeId: string = "";
  let clusterId: string = "";
  let atLeastIndex: number = 0;
  let resume: string = "";
  let received: number = 0;
  let epoch: number = 0;
  let packed: boolean = false;
  let program: ProgramLevels | null = null;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        group = reader.string("group");
        break;
      case 18:
        nodeId = reader.string("node_id");
        break;
      case 26:
        clusterId = reader.string("cluster_id");
        break;
      case 32:
        atLeastIndex = reader.uint();
        break;
      case 42:
        resume = reader.string("resume");
        break;
      case 48:
        received = reader.uint();
        break;
      case 56:
        epoch = reader.uint();
        break;
      case 64:
        packed = reader.bool();
        break;
      case 74:
        program = reader.nested(readProgramLevels);
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { group, nodeId, clusterId, atLeastIndex, resume, received, epoch, packed, program };
}

export interface SnapshotChunk {
  readonly applied: Buffer;
  readonly rows: Buffer;
  readonly last: boolean;
  readonly checksum: number;
  readonly number: number;
  readonly snapshot: string;
  readonly packed: Buffer;
}

export function writeSnapshotChunk(writer: Writer, message: Init<SnapshotChunk>): void {
  if (message.applied !== undefined && message.applied.length > 0) writer.bytes(10, message.applied);
  if (message.rows !== undefined && message.rows.length > 0) writer.bytes(18, message.rows);
  if (message.last) writer.bool(24, message.last);
  if (message.checksum) writer.uint(32, message.checksum);
  if (message.number) writer.uint(40, message.number);
  if (message.snapshot) writer.string(50, message.snapshot);
  if (message.packed !== undefined && message.packed.length > 0) writer.bytes(58, message.packed);
}

export function readSnapshotChunk(reader: Reader, end: number): SnapshotChunk {
  let applied: Buffer = noBytes;
  let rows: Buffer = noBytes;
  let last: boolean = false;
  let checksum: number = 0;
  let number: number = 0;
  let snapshot: string = "";
  let packed: Buffer = noBytes;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        applied = reader.bytes();
        break;
      case 18:
        rows = reader.bytes();
        break;
      case 24:
        last = reader.bool();
        break;
      case 32:
        checksum = reader.uint();
        break;
      case 40:
        number = reader.uint();
        break;
      case 50:
        snapshot = reader.string("snapshot");
        break;
      case 58:
        packed = reader.bytes();
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { applied, rows, last, checksum, number, snapshot, packed };
}

export interface MaintenanceRequest {
  readonly request: RequestId | null;
  readonly run: string;
  readonly reboot: boolean;
  readonly only: readonly string[];
  readonly ifNotLive: string;
  readonly stepTimeoutMs: number;
}

export function writeMaintenanceRequest(writer: Writer, message: Init<MaintenanceRequest>): void {
  if (message.request !== undefined && message.request !== null) writer.nested(10, writeRequestId, message.request);
  if (message.run) writer.string(18, message.run);
  if (message.reboot) writer.bool(24, message.reboot);
  for (const item of message.only ?? []) writer.string(34, item);
  if (message.ifNotLive) writer.string(42, message.ifNotLive);
  if (message.stepTimeoutMs) writer.uint(48, message.stepTimeoutMs);
}

export function readMaintenanceRequest(reader: Reader, end: number): MaintenanceRequest {
  let request: RequestId | null = null;
  let run: string = "";
  let reboot: boolean = false;
  let only: string[] | undefined;
  let ifNotLive: string = "";
  let stepTimeoutMs: number = 0;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        request = reader.nested(readRequestId);
        break;
      case 18:
        run = reader.string("run");
        break;
      case 24:
        reboot = reader.bool();
        break;
      case 34:
        (only ??= []).push(reader.string("only"));
        break;
      case 42:
        ifNotLive = reader.string("if_not_live");
        break;
      case 48:
        stepTimeoutMs = reader.uint();
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { request, run, reboot, only: only ?? none, ifNotLive, stepTimeoutMs };
}

export interface MaintenancePlan {
  readonly turns: readonly MaintenanceTurn[];
  readonly moves: MovePlanResponse | null;
  readonly problems: readonly string[];
}

export function writeMaintenancePlan(writer: Writer, message: Init<MaintenancePlan>): void {
  for (const item of message.turns ?? []) writer.nested(10, writeMaintenanceTurn, item);
  if (message.moves !== undefined && message.moves !== null) writer.nested(18, writeMovePlanResponse, message.moves);
  for (const item of message.problems ?? []) writer.string(26, item);
}

export function readMaintenancePlan(reader: Reader, end: number): MaintenancePlan {
  let turns: MaintenanceTurn[] | undefined;
  let moves: MovePlanResponse | null = null;
  let problems: string[] | undefined;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        (turns ??= []).push(reader.nested(readMaintenanceTurn));
        break;
      case 18:
        moves = reader.nested(readMovePlanResponse);
        break;
      case 26:
        (problems ??= []).push(reader.string("problems"));
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { turns: turns ?? none, moves, problems: problems ?? none };
}

export interface MaintenanceTurn {
  readonly name: string;
  readonly unprotected: readonly string[];
  readonly unprotectedCount: number;
}

export function writeMaintenanceTurn(writer: Writer, message: Init<MaintenanceTurn>): void {
  if (message.name) writer.string(10, message.name);
  for (const item of message.unprotected ?? []) writer.string(18, item);
  if (message.unprotectedCount) writer.uint(24, message.unprotectedCount);
}

export function readMaintenanceTurn(reader: Reader, end: number): MaintenanceTurn {
  let name: string = "";
  let unprotected: string[] | undefined;
  let unprotectedCount: number = 0;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        name = reader.string("name");
        break;
      case 18:
        (unprotected ??= []).push(reader.string("unprotected"));
        break;
      case 24:
        unprotectedCount = reader.uint();
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { name, unprotected: unprotected ?? none, unprotectedCount };
}

export interface ShutdownRequest {
  readonly request: RequestId | null;
}

export function writeShutdownRequest(writer: Writer, message: Init<ShutdownRequest>): void {
  if (message.request !== undefined && message.request !== null) writer.nested(10, writeRequestId, message.request);
}

export function readShutdownRequest(reader: Reader, end: number): ShutdownRequest {
  let request: RequestId | null = null;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        request = reader.nested(readRequestId);
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { request };
}

export interface GetShutdownRequest {
  readonly read: Read | null;
}

export function writeGetShutdownRequest(writer: Writer, message: Init<GetShutdownRequest>): void {
  if (message.read !== undefined && message.read !== null) writer.nested(10, writeRead, message.read);
}

export function readGetShutdownRequest(reader: Reader, end: number): GetShutdownRequest {
  let read: Read | null = null;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        read = reader.nested(readRead);
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { read };
}

export interface ShutdownStatus {
  readonly freshness: Freshness | null;
  readonly phase: string;
  readonly sinceIndex: number;
  readonly waits: string;
  readonly waitMs: number;
  readonly count: number;
  readonly warnings: readonly string[];
}

export function writeShutdownStatus(writer: Writer, message: Init<ShutdownStatus>): void {
  if (message.freshness !== undefined && message.freshness !== null) writer.nested(10, writeFreshness, message.freshness);
  if (message.phase) writer.string(18, message.phase);
  if (message.sinceIndex) writer.uint(24, message.sinceIndex);
  if (message.waits) writer.string(34, message.waits);
  if (message.waitMs) writer.uint(40, message.waitMs);
  if (message.count) writer.uint(48, message.count);
  for (const item of message.warnings ?? []) writer.string(58, item);
}

export function readShutdownStatus(reader: Reader, end: number): ShutdownStatus {
  let freshness: Freshness | null = null;
  let phase: string = "";
  let sinceIndex: number = 0;
  let waits: string = "";
  let waitMs: number = 0;
  let count: number = 0;
  let warnings: string[] | undefined;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        freshness = reader.nested(readFreshness);
        break;
      case 18:
        phase = reader.string("phase");
        break;
      case 24:
        sinceIndex = reader.uint();
        break;
      case 34:
        waits = reader.string("waits");
        break;
      case 40:
        waitMs = reader.uint();
        break;
      case 48:
        count = reader.uint();
        break;
      case 58:
        (warnings ??= []).push(reader.string("warnings"));
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { freshness, phase, sinceIndex, waits, waitMs, count, warnings: warnings ?? none };
}

export interface StopMaintenanceRequest {
  readonly request: RequestId | null;
}

export function writeStopMaintenanceRequest(writer: Writer, message: Init<StopMaintenanceRequest>): void {
  if (message.request !== undefined && message.request !== null) writer.nested(10, writeRequestId, message.request);
}

export function readStopMaintenanceRequest(reader: Reader, end: number): StopMaintenanceRequest {
  let request: RequestId | null = null;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        request = reader.nested(readRequestId);
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { request };
}

export interface GetMaintenanceRequest {
  readonly read: Read | null;
  readonly withWait: boolean;
}

export function writeGetMaintenanceRequest(writer: Writer, message: Init<GetMaintenanceRequest>): void {
  if (message.read !== undefined && message.read !== null) writer.nested(10, writeRead, message.read);
  if (message.withWait) writer.bool(16, message.withWait);
}

export function readGetMaintenanceRequest(reader: Reader, end: number): GetMaintenanceRequest {
  let read: Read | null = null;
  let withWait: boolean = false;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        read = reader.nested(readRead);
        break;
      case 16:
        withWait = reader.bool();
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { read, withWait };
}

export interface MaintenanceStatus {
  readonly freshness: Freshness | null;
  readonly round: number;
  readonly state: string;
  readonly reason: string;
  readonly run: string;
  readonly reboot: boolean;
  readonly ifNotLive: string;
  readonly machines: readonly MaintainedMachine[];
  readonly waits: string;
}

export function writeMaintenanceStatus(writer: Writer, message: Init<MaintenanceStatus>): void {
  if (message.freshness !== undefined && message.freshness !== null) writer.nested(10, writeFreshness, message.freshness);
  if (message.round) writer.uint(16, message.round);
  if (message.state) writer.string(26, message.state);
  if (message.reason) writer.string(34, message.reason);
  if (message.run) writer.string(42, message.run);
  if (message.reboot) writer.bool(48, message.reboot);
  if (message.ifNotLive) writer.string(58, message.ifNotLive);
  for (const item of message.machines ?? []) writer.nested(66, writeMaintainedMachine, item);
  if (message.waits) writer.string(74, message.waits);
}

export function readMaintenanceStatus(reader: Reader, end: number): MaintenanceStatus {
  let freshness: Freshness | null = null;
  let round: number = 0;
  let state: string = "";
  let reason: string = "";
  let run: string = "";
  let reboot: boolean = false;
  let ifNotLive: string = "";
  let machines: MaintainedMachine[] | undefined;
  let waits: string = "";
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        freshness = reader.nested(readFreshness);
        break;
      case 16:
        round = reader.uint();
        break;
      case 26:
        state = reader.string("state");
        break;
      case 34:
        reason = reader.string("reason");
        break;
      case 42:
        run = reader.string("run");
        break;
      case 48:
        reboot = reader.bool();
        break;
      case 58:
        ifNotLive = reader.string("if_not_live");
        break;
      case 66:
        (machines ??= []).push(reader.nested(readMaintainedMachine));
        break;
      case 74:
        waits = reader.string("waits");
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { freshness, round, state, reason, run, reboot, ifNotLive, machines: machines ?? none, waits };
}

export interface MaintainedMachine {
  readonly name: string;
  readonly step: string;
  readonly isDrained: boolean;
}

export function writeMaintainedMachine(writer: Writer, message: Init<MaintainedMachine>): void {
  if (message.name) writer.string(10, message.name);
  if (message.step) writer.string(18, message.step);
  if (message.isDrained) writer.bool(24, message.isDrained);
}

export function readMaintainedMachine(reader: Reader, end: number): MaintainedMachine {
  let name: string = "";
  let step: string = "";
  let isDrained: boolean = false;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        name = reader.string("name");
        break;
      case 18:
        step = reader.string("step");
        break;
      case 24:
        isDrained = reader.bool();
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { name, step, isDrained };
}

export interface ScheduleView {
  readonly name: string;
  readonly all: boolean;
  readonly vms: readonly string[];
  readonly cluster: boolean;
  readonly minutes: readonly number[];
  readonly zone: string;
  readonly to: string;
  readonly local: boolean;
  readonly endpoint: string;
  readonly region: string;
  readonly keep: KeepCounts | null;
  readonly nextRunMs: number;
  readonly id: string;
  readonly encrypt: boolean;
  readonly parallel: number;
  readonly bandwidthMib: number;
  readonly test: string;
  readonly keyId: string;
  readonly lacksKey: boolean;
  readonly encryptedSinceMs: number;
}

export function writeScheduleView(writer: Writer, message: Init<ScheduleView>): void {
  if (message.name) writer.string(10, message.name);
  if (message.all) writer.bool(16, message.all);
  for (const item of message.vms ?? []) writer.string(26, item);
  if (message.cluster) writer.bool(32, message.cluster);
  for (const item of message.minutes ?? []) writer.uint(40, item);
  if (message.zone) writer.string(50, message.zone);
  if (message.to) writer.string(58, message.to);
  if (message.local) writer.bool(64, message.local);
  if (message.endpoint) writer.string(74, message.endpoint);
  if (message.region) writer.string(82, message.region);
  if (message.keep !== undefined && message.keep !== null) writer.nested(90, writeKeepCounts, message.keep);
  if (message.nextRunMs) writer.uint(96, message.nextRunMs);
  if (message.id) writer.string(106, message.id);
  if (message.encrypt) writer.bool(112, message.encrypt);
  if (message.parallel) writer.uint(120, message.parallel);
  if (message.bandwidthMib) writer.uint(128, message.bandwidthMib);
  if (message.test) writer.string(138, message.test);
  if (message.keyId) writer.string(146, message.keyId);
  if (message.lacksKey) writer.bool(152, message.lacksKey);
  if (message.encryptedSinceMs) writer.uint(160, message.encryptedSinceMs);
}

export function readScheduleView(reader: Reader, end: number): ScheduleView {
  let name: string = "";
  let all: boolean = false;
  let vms: string[] | undefined;
  let cluster: boolean = false;
  let minutes: number[] | undefined;
  let zone: string = "";
  let to: string = "";
  let local: boolean = false;
  let endpoint: string = "";
  let region: string = "";
  let keep: KeepCounts | null = null;
  let nextRunMs: number = 0;
  let id: string = "";
  let encrypt: boolean = false;
  let parallel: number = 0;
  let bandwidthMib: number = 0;
  let test: string = "";
  let keyId: string = "";
  let lacksKey: boolean = false;
  let encryptedSinceMs: number = 0;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        name = reader.string("name");
        break;
      case 16:
        all = reader.bool();
        break;
      case 26:
        (vms ??= []).push(reader.string("vms"));
        break;
      case 32:
        cluster = reader.bool();
        break;
      case 40:
        (minutes ??= []).push(reader.uint());
        break;
      case 50:
        zone = reader.string("zone");
        break;
      case 58:
        to = reader.string("to");
        break;
      case 64:
        local = reader.bool();
        break;
      case 74:
        endpoint = reader.string("endpoint");
        break;
      case 82:
        region = reader.string("region");
        break;
      case 90:
        keep = reader.nested(readKeepCounts);
        break;
      case 96:
        nextRunMs = reader.uint();
        break;
      case 106:
        id = reader.string("id");
        break;
      case 112:
        encrypt = reader.bool();
        break;
      case 120:
        parallel = reader.uint();
        break;
      case 128:
        bandwidthMib = reader.uint();
        break;
      case 138:
        test = reader.string("test");
        break;
      case 146:
        keyId = reader.string("key_id");
        break;
      case 152:
        lacksKey = reader.bool();
        break;
      case 160:
        encryptedSinceMs = reader.uint();
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { name, all, vms: vms ?? none, cluster, minutes: minutes ?? none, zone, to, local, endpoint, region, keep, nextRunMs, id, encrypt, parallel, bandwidthMib, test, keyId, lacksKey, encryptedSinceMs };
}

export interface KeepCounts {
  readonly latest: number;
  readonly days: number;
  readonly weeks: number;
  readonly months: number;
  readonly years: number;
}

export function writeKeepCounts(writer: Writer, message: Init<KeepCounts>): void {
  if (message.latest) writer.uint(8, message.latest);
  if (message.days) writer.uint(16, message.days);
  if (message.weeks) writer.uint(24, message.weeks);
  if (message.months) writer.uint(32, message.months);
  if (message.years) writer.uint(40, message.years);
}

export function readKeepCounts(reader: Reader, end: number): KeepCounts {
  let latest: number = 0;
  let days: number = 0;
  let weeks: number = 0;
  let months: number = 0;
  let years: number = 0;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 8:
        latest = reader.uint();
        break;
      case 16:
        days = reader.uint();
        break;
      case 24:
        weeks = reader.uint();
        break;
      case 32:
        months = reader.uint();
        break;
      case 40:
        years = reader.uint();
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { latest, days, weeks, months, years };
}

export interface S3Key {
  readonly accessKey: string;
  readonly secretKey: string;
  readonly recoveryKey: string;
}

export function writeS3Key(writer: Writer, message: Init<S3Key>): void {
  if (message.accessKey) writer.string(10, message.accessKey);
  if (message.secretKey) writer.string(18, message.secretKey);
  if (message.recoveryKey) writer.string(26, message.recoveryKey);
}

export function readS3Key(reader: Reader, end: number): S3Key {
  let accessKey: string = "";
  let secretKey: string = "";
  let recoveryKey: string = "";
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        accessKey = reader.string("access_key");
        break;
      case 18:
        secretKey = reader.string("secret_key");
        break;
      case 26:
        recoveryKey = reader.string("recovery_key");
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { accessKey, secretKey, recoveryKey };
}

export interface SetScheduleRequest {
  readonly request: RequestId | null;
  readonly name: string;
  readonly schedule: ScheduleView | null;
  readonly key: S3Key | null;
  readonly recoveryKey: string;
}

export function writeSetScheduleRequest(writer: Writer, message: Init<SetScheduleRequest>): void {
  if (message.request !== undefined && message.request !== null) writer.nested(10, writeRequestId, message.request);
  if (message.name) writer.string(18, message.name);
  if (message.schedule !== undefined && message.schedule !== null) writer.nested(26, writeScheduleView, message.schedule);
  if (message.key !== undefined && message.key !== null) writer.nested(34, writeS3Key, message.key);
  if (message.recoveryKey) writer.string(42, message.recoveryKey);
}

export function readSetScheduleRequest(reader: Reader, end: number): SetScheduleRequest {
  let request: RequestId | null = null;
  let name: string = "";
  let schedule: ScheduleView | null = null;
  let key: S3Key | null = null;
  let recoveryKey: string = "";
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        request = reader.nested(readRequestId);
        break;
      case 18:
        name = reader.string("name");
        break;
      case 26:
        schedule = reader.nested(readScheduleView);
        break;
      case 34:
        key = reader.nested(readS3Key);
        break;
      case 42:
        recoveryKey = reader.string("recovery_key");
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { request, name, schedule, key, recoveryKey };
}

export interface ListBackupFilesRequest {
  readonly schedule: string;
  readonly vm: string;
  readonly after: string;
  readonly onlyHere: boolean;
}

export function writeListBackupFilesRequest(writer: Writer, message: Init<ListBackupFilesRequest>): void {
  if (message.schedule) writer.string(10, message.schedule);
  if (message.vm) writer.string(18, message.vm);
  if (message.after) writer.string(26, message.after);
  if (message.onlyHere) writer.bool(32, message.onlyHere);
}

export function readListBackupFilesRequest(reader: Reader, end: number): ListBackupFilesRequest {
  let schedule: string = "";
  let vm: string = "";
  let after: string = "";
  let onlyHere: boolean = false;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        schedule = reader.string("schedule");
        break;
      case 18:
        vm = reader.string("vm");
        break;
      case 26:
        after = reader.string("after");
        break;
      case 32:
        onlyHere = reader.bool();
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { schedule, vm, after, onlyHere };
}

export interface ListBackupFilesResponse {
  readonly files: readonly BackupFileView[];
  readonly truncated: boolean;
  readonly failures: readonly string[];
}

export function writeListBackupFilesResponse(writer: Writer, message: Init<ListBackupFilesResponse>): void {
  for (const item of message.files ?? []) writer.nested(10, writeBackupFileView, item);
  if (message.truncated) writer.bool(16, message.truncated);
  for (const item of message.failures ?? []) writer.string(26, item);
}

export function readListBackupFilesResponse(reader: Reader, end: number): ListBackupFilesResponse {
  let files: BackupFileView[] | undefined;
  let truncated: boolean = false;
  let failures: string[] | undefined;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        (files ??= []).push(reader.nested(readBackupFileView));
        break;
      case 16:
        truncated = reader.bool();
        break;
      case 26:
        (failures ??= []).push(reader.string("failures"));
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { files: files ?? none, truncated, failures: failures ?? none };
}

export interface BackupFileView {
  readonly key: string;
  readonly file: string;
  readonly vm: string;
  readonly source: string;
  readonly presentName: string;
  readonly takenMs: number;
  readonly bytes: number;
  readonly worker: string;
}

export function writeBackupFileView(writer: Writer, message: Init<BackupFileView>): void {
  if (message.key) writer.string(10, message.key);
  if (message.file) writer.string(18, message.file);
  if (message.vm) writer.string(26, message.vm);
  if (message.source) writer.string(34, message.source);
  if (message.presentName) writer.string(42, message.presentName);
  if (message.takenMs) writer.uint(48, message.takenMs);
  if (message.bytes) writer.uint(56, message.bytes);
  if (message.worker) writer.string(66, message.worker);
}

export function readBackupFileView(reader: Reader, end: number): BackupFileView {
  let key: string = "";
  let file: string = "";
  let vm: string = "";
  let source: string = "";
  let presentName: string = "";
  let takenMs: number = 0;
  let bytes: number = 0;
  let worker: string = "";
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        key = reader.string("key");
        break;
      case 18:
        file = reader.string("file");
        break;
      case 26:
        vm = reader.string("vm");
        break;
      case 34:
        source = reader.string("source");
        break;
      case 42:
        presentName = reader.string("present_name");
        break;
      case 48:
        takenMs = reader.uint();
        break;
      case 56:
        bytes = reader.uint();
        break;
      case 66:
        worker = reader.string("worker");
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { key, file, vm, source, presentName, takenMs, bytes, worker };
}

export interface RestoreBackupRequest {
  readonly request: RequestId | null;
  readonly schedule: string;
  readonly file: string;
  readonly worker: string;
  readonly name: string;
  readonly inPlace: boolean;
  readonly start: boolean;
}

export function writeRestoreBackupRequest(writer: Writer, message: Init<RestoreBackupRequest>): void {
  if (message.request !== undefined && message.request !== null) writer.nested(10, writeRequestId, message.request);
  if (message.schedule) writer.string(18, message.schedule);
  if (message.file) writer.string(26, message.file);
  if (message.worker) writer.string(34, message.worker);
  if (message.name) writer.string(42, message.name);
  if (message.inPlace) writer.bool(48, message.inPlace);
  if (message.start) writer.bool(56, message.start);
}

export function readRestoreBackupRequest(reader: Reader, end: number): RestoreBackupRequest {
  let request: RequestId | null = null;
  let schedule: string = "";
  let file: string = "";
  let worker: string = "";
  let name: string = "";
  let inPlace: boolean = false;
  let start: boolean = false;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        request = reader.nested(readRequestId);
        break;
      case 18:
        schedule = reader.string("schedule");
        break;
      case 26:
        file = reader.string("file");
        break;
      case 34:
        worker = reader.string("worker");
        break;
      case 42:
        name = reader.string("name");
        break;
      case 48:
        inPlace = reader.bool();
        break;
      case 56:
        start = reader.bool();
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { request, schedule, file, worker, name, inPlace, start };
}

export interface RestoreView {
  readonly id: string;
  readonly schedule: string;
  readonly file: string;
  readonly worker: string;
  readonly name: string;
  readonly inPlace: boolean;
  readonly by: string;
  readonly begunMs: number;
  readonly state: string;
  readonly text: string;
  readonly notes: readonly string[];
}

export function writeRestoreView(writer: Writer, message: Init<RestoreView>): void {
  if (message.id) writer.string(10, message.id);
  if (message.schedule) writer.string(18, message.schedule);
  if (message.file) writer.string(26, message.file);
  if (message.worker) writer.string(34, message.worker);
  if (message.name) writer.string(42, message.name);
  if (message.inPlace) writer.bool(48, message.inPlace);
  if (message.by) writer.string(58, message.by);
  if (message.begunMs) writer.uint(64, message.begunMs);
  if (message.state) writer.string(74, message.state);
  if (message.text) writer.string(82, message.text);
  for (const item of message.notes ?? []) writer.string(90, item);
}

export function readRestoreView(reader: Reader, end: number): RestoreView {
  let id: string = "";
  let schedule: string = "";
  let file: string = "";
  let worker: string = "";
  let name: string = "";
  let inPlace: boolean = false;
  let by: string = "";
  let begunMs: number = 0;
  let state: string = "";
  let text: string = "";
  let notes: string[] | undefined;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        id = reader.string("id");
        break;
      case 18:
        schedule = reader.string("schedule");
        break;
      case 26:
        file = reader.string("file");
        break;
      case 34:
        worker = reader.string("worker");
        break;
      case 42:
        name = reader.string("name");
        break;
      case 48:
        inPlace = reader.bool();
        break;
      case 58:
        by = reader.string("by");
        break;
      case 64:
        begunMs = reader.uint();
        break;
      case 74:
        state = reader.string("state");
        break;
      case 82:
        text = reader.string("text");
        break;
      case 90:
        (notes ??= []).push(reader.string("notes"));
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { id, schedule, file, worker, name, inPlace, by, begunMs, state, text, notes: notes ?? none };
}

export interface ListRestoresRequest {
  readonly onlyHere: boolean;
}

export function writeListRestoresRequest(writer: Writer, message: Init<ListRestoresRequest>): void {
  if (message.onlyHere) writer.bool(8, message.onlyHere);
}

export function readListRestoresRequest(reader: Reader, end: number): ListRestoresRequest {
  let onlyHere: boolean = false;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 8:
        onlyHere = reader.bool();
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { onlyHere };
}

export interface ListRestoresResponse {
  readonly restores: readonly RestoreView[];
}

export function writeListRestoresResponse(writer: Writer, message: Init<ListRestoresResponse>): void {
  for (const item of message.restores ?? []) writer.nested(10, writeRestoreView, item);
}

export function readListRestoresResponse(reader: Reader, end: number): ListRestoresResponse {
  let restores: RestoreView[] | undefined;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        (restores ??= []).push(reader.nested(readRestoreView));
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { restores: restores ?? none };
}

export interface ScheduleRequest {
  readonly request: RequestId | null;
  readonly name: string;
  readonly vm: string;
}

export function writeScheduleRequest(writer: Writer, message: Init<ScheduleRequest>): void {
  if (message.request !== undefined && message.request !== null) writer.nested(10, writeRequestId, message.request);
  if (message.name) writer.string(18, message.name);
  if (message.vm) writer.string(26, message.vm);
}

export function readScheduleRequest(reader: Reader, end: number): ScheduleRequest {
  let request: RequestId | null = null;
  let name: string = "";
  let vm: string = "";
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        request = reader.nested(readRequestId);
        break;
      case 18:
        name = reader.string("name");
        break;
      case 26:
        vm = reader.string("vm");
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { request, name, vm };
}

export interface ScheduleResponse {
  readonly index: number;
  readonly changed: boolean;
  readonly schedule: ScheduleView | null;
  readonly runMs: number;
  readonly recoveryKey: string;
}

export function writeScheduleResponse(writer: Writer, message: Init<ScheduleResponse>): void {
  if (message.index) writer.uint(8, message.index);
  if (message.changed) writer.bool(16, message.changed);
  if (message.schedule !== undefined && message.schedule !== null) writer.nested(26, writeScheduleView, message.schedule);
  if (message.runMs) writer.uint(32, message.runMs);
  if (message.recoveryKey) writer.string(42, message.recoveryKey);
}

export function readScheduleResponse(reader: Reader, end: number): ScheduleResponse {
  let index: number = 0;
  let changed: boolean = false;
  let schedule: ScheduleView | null = null;
  let runMs: number = 0;
  let recoveryKey: string = "";
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 8:
        index = reader.uint();
        break;
      case 16:
        changed = reader.bool();
        break;
      case 26:
        schedule = reader.nested(readScheduleView);
        break;
      case 32:
        runMs = reader.uint();
        break;
      case 42:
        recoveryKey = reader.string("recovery_key");
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { index, changed, schedule, runMs, recoveryKey };
}

export interface ListBackupsRequest {
  readonly read: Read | null;
  readonly prefix: string;
  readonly after: string;
  readonly onlyProblems: boolean;
}

export function writeListBackupsRequest(writer: Writer, message: Init<ListBackupsRequest>): void {
  if (message.read !== undefined && message.read !== null) writer.nested(10, writeRead, message.read);
  if (message.prefix) writer.string(18, message.prefix);
  if (message.after) writer.string(26, message.after);
  if (message.onlyProblems) writer.bool(32, message.onlyProblems);
}

export function readListBackupsRequest(reader: Reader, end: number): ListBackupsRequest {
  let read: Read | null = null;
  let prefix: string = "";
  let after: string = "";
  let onlyProblems: boolean = false;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        read = reader.nested(readRead);
        break;
      case 18:
        prefix = reader.string("prefix");
        break;
      case 26:
        after = reader.string("after");
        break;
      case 32:
        onlyProblems = reader.bool();
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { read, prefix, after, onlyProblems };
}

export interface ListBackupsResponse {
  readonly freshness: Freshness | null;
  readonly schedules: readonly ScheduleView[];
  readonly backups: readonly BackupView[];
  readonly truncated: boolean;
}

export function writeListBackupsResponse(writer: Writer, message: Init<ListBackupsResponse>): void {
  if (message.freshness !== undefined && message.freshness !== null) writer.nested(10, writeFreshness, message.freshness);
  for (const item of message.schedules ?? []) writer.nested(18, writeScheduleView, item);
  for (const item of message.backups ?? []) writer.nested(26, writeBackupView, item);
  if (message.truncated) writer.bool(32, message.truncated);
}

export function readListBackupsResponse(reader: Reader, end: number): ListBackupsResponse {
  let freshness: Freshness | null = null;
  let schedules: ScheduleView[] | undefined;
  let backups: BackupView[] | undefined;
  let truncated: boolean = false;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        freshness = reader.nested(readFreshness);
        break;
      case 18:
        (schedules ??= []).push(reader.nested(readScheduleView));
        break;
      case 26:
        (backups ??= []).push(reader.nested(readBackupView));
        break;
      case 32:
        truncated = reader.bool();
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { freshness, schedules: schedules ?? none, backups: backups ?? none, truncated };
}

export interface BackupView {
  readonly key: string;
  readonly schedule: string;
  readonly vm: string;
  readonly uuid: string;
  readonly runMs: number;
  readonly state: string;
  readonly turn: number;
  readonly worker: string;
  readonly problem: string;
  readonly why: string;
  readonly file: string;
  readonly takenMs: number;
  readonly bytes: number;
  readonly isBlocked: boolean;
  readonly durationMs: number;
  readonly diskReadBytes: number;
  readonly targetReadBytes: number;
  readonly endedMs: number;
  readonly verifiedMs: number;
  readonly testedMs: number;
}

export function writeBackupView(writer: Writer, message: Init<BackupView>): void {
  if (message.key) writer.string(10, message.key);
  if (message.schedule) writer.string(18, message.schedule);
  if (message.vm) writer.string(26, message.vm);
  if (message.uuid) writer.string(34, message.uuid);
  if (message.runMs) writer.uint(40, message.runMs);
  if (message.state) writer.string(50, message.state);
  if (message.turn) writer.uint(56, message.turn);
  if (message.worker) writer.string(66, message.worker);
  if (message.problem) writer.string(74, message.problem);
  if (message.why) writer.string(82, message.why);
  if (message.file) writer.string(90, message.file);
  if (message.takenMs) writer.uint(96, message.takenMs);
  if (message.bytes) writer.uint(104, message.bytes);
  if (message.isBlocked) writer.bool(112, message.isBlocked);
  if (message.durationMs) writer.uint(120, message.durationMs);
  if (message.diskReadBytes) writer.uint(128, message.diskReadBytes);
  if (message.targetReadBytes) writer.uint(136, message.targetReadBytes);
  if (message.endedMs) writer.uint(144, message.endedMs);
  if (message.verifiedMs) writer.uint(152, message.verifiedMs);
  if (message.testedMs) writer.uint(160, message.testedMs);
}

export function readBackupView(reader: Reader, end: number): BackupView {
  let key: string = "";
  let schedule: string = "";
  let vm: string = "";
  let uuid: string = "";
  let runMs: number = 0;
  let state: string = "";
  let turn: number = 0;
  let worker: string = "";
  let problem: string = "";
  let why: string = "";
  let file: string = "";
  let takenMs: number = 0;
  let bytes: number = 0;
  let isBlocked: boolean = false;
  let durationMs: number = 0;
  let diskReadBytes: number = 0;
  let targetReadBytes: number = 0;
  let endedMs: number = 0;
  let verifiedMs: number = 0;
  let testedMs: number = 0;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        key = reader.string("key");
        break;
      case 18:
        schedule = reader.string("schedule");
        break;
      case 26:
        vm = reader.string("vm");
        break;
      case 34:
        uuid = reader.string("uuid");
        break;
      case 40:
        runMs = reader.uint();
        break;
      case 50:
        state = reader.string("state");
        break;
      case 56:
        turn = reader.uint();
        break;
      case 66:
        worker = reader.string("worker");
        break;
      case 74:
        problem = reader.string("problem");
        break;
      case 82:
        why = reader.string("why");
        break;
      case 90:
        file = reader.string("file");
        break;
      case 96:
        takenMs = reader.uint();
        break;
      case 104:
        bytes = reader.uint();
        break;
      case 112:
        isBlocked = reader.bool();
        break;
      case 120:
        durationMs = reader.uint();
        break;
      case 128:
        diskReadBytes = reader.uint();
        break;
      case 136:
        targetReadBytes = reader.uint();
        break;
      case 144:
        endedMs = reader.uint();
        break;
      case 152:
        verifiedMs = reader.uint();
        break;
      case 160:
        testedMs = reader.uint();
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { key, schedule, vm, uuid, runMs, state, turn, worker, problem, why, file, takenMs, bytes, isBlocked, durationMs, diskReadBytes, targetReadBytes, endedMs, verifiedMs, testedMs };
}

export interface AddUserRequest {
  readonly request: RequestId | null;
  readonly name: string;
  readonly role: string;
  readonly ttlSeconds: number;
}

export function writeAddUserRequest(writer: Writer, message: Init<AddUserRequest>): void {
  if (message.request !== undefined && message.request !== null) writer.nested(10, writeRequestId, message.request);
  if (message.name) writer.string(18, message.name);
  if (message.role) writer.string(26, message.role);
  if (message.ttlSeconds) writer.uint(32, message.ttlSeconds);
}

export function readAddUserRequest(reader: Reader, end: number): AddUserRequest {
  let request: RequestId | null = null;
  let name: string = "";
  let role: string = "";
  let ttlSeconds: number = 0;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        request = reader.nested(readRequestId);
        break;
      case 18:
        name = reader.string("name");
        break;
      case 26:
        role = reader.string("role");
        break;
      case 32:
        ttlSeconds = reader.uint();
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { request, name, role, ttlSeconds };
}

export interface CreateUserTokenRequest {
  readonly request: RequestId | null;
  readonly name: string;
  readonly ttlSeconds: number;
}

export function writeCreateUserTokenRequest(writer: Writer, message: Init<CreateUserTokenRequest>): void {
  if (message.request !== undefined && message.request !== null) writer.nested(10, writeRequestId, message.request);
  if (message.name) writer.string(18, message.name);
  if (message.ttlSeconds) writer.uint(24, message.ttlSeconds);
}

export function readCreateUserTokenRequest(reader: Reader, end: number): CreateUserTokenRequest {
  let request: RequestId | null = null;
  let name: string = "";
  let ttlSeconds: number = 0;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        request = reader.nested(readRequestId);
        break;
      case 18:
        name = reader.string("name");
        break;
      case 24:
        ttlSeconds = reader.uint();
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { request, name, ttlSeconds };
}

export interface UserTokenResponse {
  readonly token: string;
  readonly expiresAtMs: number;
  readonly link: string;
}

export function writeUserTokenResponse(writer: Writer, message: Init<UserTokenResponse>): void {
  if (message.token) writer.string(10, message.token);
  if (message.expiresAtMs) writer.double(17, message.expiresAtMs);
  if (message.link) writer.string(26, message.link);
}

export function readUserTokenResponse(reader: Reader, end: number): UserTokenResponse {
  let token: string = "";
  let expiresAtMs: number = 0;
  let link: string = "";
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        token = reader.string("token");
        break;
      case 17:
        expiresAtMs = reader.double();
        break;
      case 26:
        link = reader.string("link");
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { token, expiresAtMs, link };
}

export type GetWebRequest = Readonly<Record<string, never>>;

export function writeGetWebRequest(_writer: Writer, _message: Init<GetWebRequest>): void {
}

export function readGetWebRequest(reader: Reader, end: number): GetWebRequest {
  while (reader.at < end) {
    reader.unknown(reader.uint());
  }
  reader.ended(end);
  return {};
}

export interface WebStatus {
  readonly isOn: boolean;
  readonly port: number;
  readonly loginSeconds: number;
  readonly urls: readonly string[];
  readonly proxies: readonly string[];
  readonly files: WebFiles | null;
  readonly oidc: OidcProvider | null;
  readonly authority: string;
  readonly authorityNames: readonly string[];
  readonly servers: readonly WebServer[];
}

export function writeWebStatus(writer: Writer, message: Init<WebStatus>): void {
  if (message.isOn) writer.bool(8, message.isOn);
  if (message.port) writer.uint(16, message.port);
  if (message.loginSeconds) writer.uint(24, message.loginSeconds);
  for (const item of message.urls ?? []) writer.string(34, item);
  for (const item of message.proxies ?? []) writer.string(42, item);
  if (message.files !== undefined && message.files !== null) writer.nested(50, writeWebFiles, message.files);
  if (message.oidc !== undefined && message.oidc !== null) writer.nested(58, writeOidcProvider, message.oidc);
  if (message.authority) writer.string(66, message.authority);
  for (const item of message.authorityNames ?? []) writer.string(74, item);
  for (const item of message.servers ?? []) writer.nested(82, writeWebServer, item);
}

export function readWebStatus(reader: Reader, end: number): WebStatus {
  let isOn: boolean = false;
  let port: number = 0;
  let loginSeconds: number = 0;
  let urls: string[] | undefined;
  let proxies: string[] | undefined;
  let files: WebFiles | null = null;
  let oidc: OidcProvider | null = null;
  let authority: string = "";
  let authorityNames: string[] | undefined;
  let servers: WebServer[] | undefined;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 8:
        isOn = reader.bool();
        break;
      case 16:
        port = reader.uint();
        break;
      case 24:
        loginSeconds = reader.uint();
        break;
      case 34:
        (urls ??= []).push(reader.string("urls"));
        break;
      case 42:
        (proxies ??= []).push(reader.string("proxies"));
        break;
      case 50:
        files = reader.nested(readWebFiles);
        break;
      case 58:
        oidc = reader.nested(readOidcProvider);
        break;
      case 66:
        authority = reader.string("authority");
        break;
      case 74:
        (authorityNames ??= []).push(reader.string("authority_names"));
        break;
      case 82:
        (servers ??= []).push(reader.nested(readWebServer));
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { isOn, port, loginSeconds, urls: urls ?? none, proxies: proxies ?? none, files, oidc, authority, authorityNames: authorityNames ?? none, servers: servers ?? none };
}

export interface WebServer {
  readonly name: string;
  readonly state: string;
  readonly url: string;
  readonly user: string;
  readonly problem: string;
  readonly restriction: string;
  readonly settingsIndex: number;
}

export function writeWebServer(writer: Writer, message: Init<WebServer>): void {
  if (message.name) writer.string(10, message.name);
  if (message.state) writer.string(18, message.state);
  if (message.url) writer.string(26, message.url);
  if (message.user) writer.string(34, message.user);
  if (message.problem) writer.string(42, message.problem);
  if (message.restriction) writer.string(50, message.restriction);
  if (message.settingsIndex) writer.uint(56, message.settingsIndex);
}

export function readWebServer(reader: Reader, end: number): WebServer {
  let name: string = "";
  let state: string = "";
  let url: string = "";
  let user: string = "";
  let problem: string = "";
  let restriction: string = "";
  let settingsIndex: number = 0;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        name = reader.string("name");
        break;
      case 18:
        state = reader.string("state");
        break;
      case 26:
        url = reader.string("url");
        break;
      case 34:
        user = reader.string("user");
        break;
      case 42:
        problem = reader.string("problem");
        break;
      case 50:
        restriction = reader.string("restriction");
        break;
      case 56:
        settingsIndex = reader.uint();
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { name, state, url, user, problem, restriction, settingsIndex };
}

export interface WebFiles {
  readonly certificate: string;
  readonly key: string;
}

export function writeWebFiles(writer: Writer, message: Init<WebFiles>): void {
  if (message.certificate) writer.string(10, message.certificate);
  if (message.key) writer.string(18, message.key);
}

export function readWebFiles(reader: Reader, end: number): WebFiles {
  let certificate: string = "";
  let key: string = "";
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        certificate = reader.string("certificate");
        break;
      case 18:
        key = reader.string("key");
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { certificate, key };
}

export interface OidcProvider {
  readonly issuer: string;
  readonly clientId: string;
  readonly clientSecret: string;
  readonly groupsClaim: string;
  readonly roles: readonly OidcRole[];
}

export function writeOidcProvider(writer: Writer, message: Init<OidcProvider>): void {
  if (message.issuer) writer.string(10, message.issuer);
  if (message.clientId) writer.string(18, message.clientId);
  if (message.clientSecret) writer.string(26, message.clientSecret);
  if (message.groupsClaim) writer.string(34, message.groupsClaim);
  for (const item of message.roles ?? []) writer.nested(42, writeOidcRole, item);
}

export function readOidcProvider(reader: Reader, end: number): OidcProvider {
  let issuer: string = "";
  let clientId: string = "";
  let clientSecret: string = "";
  let groupsClaim: string = "";
  let roles: OidcRole[] | undefined;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        issuer = reader.string("issuer");
        break;
      case 18:
        clientId = reader.string("client_id");
        break;
      case 26:
        clientSecret = reader.string("client_secret");
        break;
      case 34:
        groupsClaim = reader.string("groups_claim");
        break;
      case 42:
        (roles ??= []).push(reader.nested(readOidcRole));
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { issuer, clientId, clientSecret, groupsClaim, roles: roles ?? none };
}

export interface OidcRole {
  readonly group: string;
  readonly role: string;
}

export function writeOidcRole(writer: Writer, message: Init<OidcRole>): void {
  if (message.group) writer.string(10, message.group);
  if (message.role) writer.string(18, message.role);
}

export function readOidcRole(reader: Reader, end: number): OidcRole {
  let group: string = "";
  let role: string = "";
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        group = reader.string("group");
        break;
      case 18:
        role = reader.string("role");
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { group, role };
}

export interface WebAddresses {
  readonly values: readonly string[];
}

export function writeWebAddresses(writer: Writer, message: Init<WebAddresses>): void {
  for (const item of message.values ?? []) writer.string(10, item);
}

export function readWebAddresses(reader: Reader, end: number): WebAddresses {
  let values: string[] | undefined;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        (values ??= []).push(reader.string("values"));
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { values: values ?? none };
}

export interface SetWebRequest {
  readonly request: RequestId | null;
  readonly isOn: boolean | null;
  readonly port: number | null;
  readonly loginSeconds: number | null;
  readonly urls: WebAddresses | null;
  readonly proxies: WebAddresses | null;
  readonly files: WebFiles | null;
  readonly oidc: OidcProvider | null;
}

export function writeSetWebRequest(writer: Writer, message: Init<SetWebRequest>): void {
  if (message.request !== undefined && message.request !== null) writer.nested(10, writeRequestId, message.request);
  if (message.isOn !== undefined && message.isOn !== null) writer.bool(16, message.isOn);
  if (message.port !== undefined && message.port !== null) writer.uint(24, message.port);
  if (message.loginSeconds !== undefined && message.loginSeconds !== null) writer.uint(32, message.loginSeconds);
  if (message.urls !== undefined && message.urls !== null) writer.nested(42, writeWebAddresses, message.urls);
  if (message.proxies !== undefined && message.proxies !== null) writer.nested(50, writeWebAddresses, message.proxies);
  if (message.files !== undefined && message.files !== null) writer.nested(58, writeWebFiles, message.files);
  if (message.oidc !== undefined && message.oidc !== null) writer.nested(66, writeOidcProvider, message.oidc);
}

export function readSetWebRequest(reader: Reader, end: number): SetWebRequest {
  let request: RequestId | null = null;
  let isOn: boolean | null = null;
  let port: number | null = null;
  let loginSeconds: number | null = null;
  let urls: WebAddresses | null = null;
  let proxies: WebAddresses | null = null;
  let files: WebFiles | null = null;
  let oidc: OidcProvider | null = null;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        request = reader.nested(readRequestId);
        break;
      case 16:
        isOn = reader.bool();
        break;
      case 24:
        port = reader.uint();
        break;
      case 32:
        loginSeconds = reader.uint();
        break;
      case 42:
        urls = reader.nested(readWebAddresses);
        break;
      case 50:
        proxies = reader.nested(readWebAddresses);
        break;
      case 58:
        files = reader.nested(readWebFiles);
        break;
      case 66:
        oidc = reader.nested(readOidcProvider);
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { request, isOn, port, loginSeconds, urls, proxies, files, oidc };
}

export interface SetWebResponse {
  readonly changed: boolean;
}

export function writeSetWebResponse(writer: Writer, message: Init<SetWebResponse>): void {
  if (message.changed) writer.bool(8, message.changed);
}

export function readSetWebResponse(reader: Reader, end: number): SetWebResponse {
  let changed: boolean = false;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 8:
        changed = reader.bool();
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { changed };
}

export interface LoginSecret {
  readonly secret: string;
}

export function writeLoginSecret(writer: Writer, message: Init<LoginSecret>): void {
  if (message.secret) writer.string(10, message.secret);
}

export function readLoginSecret(reader: Reader, end: number): LoginSecret {
  let secret: string = "";
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        secret = reader.string("secret");
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { secret };
}

export interface LoginTicket {
  readonly ticket: string;
  readonly source: string;
}

export function writeLoginTicket(writer: Writer, message: Init<LoginTicket>): void {
  if (message.ticket) writer.string(10, message.ticket);
  if (message.source) writer.string(18, message.source);
}

export function readLoginTicket(reader: Reader, end: number): LoginTicket {
  let ticket: string = "";
  let source: string = "";
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        ticket = reader.string("ticket");
        break;
      case 18:
        source = reader.string("source");
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { ticket, source };
}

export interface PasswordRequest {
  readonly name: string;
  readonly password: string;
  readonly source: string;
  readonly device: string;
  readonly tokenSecret: string;
}

export function writePasswordRequest(writer: Writer, message: Init<PasswordRequest>): void {
  if (message.name) writer.string(10, message.name);
  if (message.password) writer.string(18, message.password);
  if (message.source) writer.string(26, message.source);
  if (message.device) writer.string(34, message.device);
  if (message.tokenSecret) writer.string(42, message.tokenSecret);
}

export function readPasswordRequest(reader: Reader, end: number): PasswordRequest {
  let name: string = "";
  let password: string = "";
  let source: string = "";
  let device: string = "";
  let tokenSecret: string = "";
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        name = reader.string("name");
        break;
      case 18:
        password = reader.string("password");
        break;
      case 26:
        source = reader.string("source");
        break;
      case 34:
        device = reader.string("device");
        break;
      case 42:
        tokenSecret = reader.string("token_secret");
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { name, password, source, device, tokenSecret };
}

export interface OidcLoginRequest {
  readonly seed: string;
  readonly url: string;
  readonly source: string;
}

export function writeOidcLoginRequest(writer: Writer, message: Init<OidcLoginRequest>): void {
  if (message.seed) writer.string(10, message.seed);
  if (message.url) writer.string(18, message.url);
  if (message.source) writer.string(26, message.source);
}

export function readOidcLoginRequest(reader: Reader, end: number): OidcLoginRequest {
  let seed: string = "";
  let url: string = "";
  let source: string = "";
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        seed = reader.string("seed");
        break;
      case 18:
        url = reader.string("url");
        break;
      case 26:
        source = reader.string("source");
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { seed, url, source };
}

export interface OidcRedirection {
  readonly url: string;
}

export function writeOidcRedirection(writer: Writer, message: Init<OidcRedirection>): void {
  if (message.url) writer.string(10, message.url);
}

export function readOidcRedirection(reader: Reader, end: number): OidcRedirection {
  let url: string = "";
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        url = reader.string("url");
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { url };
}

export interface WebLogin {
  readonly secret: string;
  readonly name: string;
  readonly expiresAtMs: number;
  readonly device: string;
}

export function writeWebLogin(writer: Writer, message: Init<WebLogin>): void {
  if (message.secret) writer.string(10, message.secret);
  if (message.name) writer.string(18, message.name);
  if (message.expiresAtMs) writer.double(25, message.expiresAtMs);
  if (message.device) writer.string(34, message.device);
}

export function readWebLogin(reader: Reader, end: number): WebLogin {
  let secret: string = "";
  let name: string = "";
  let expiresAtMs: number = 0;
  let device: string = "";
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        secret = reader.string("secret");
        break;
      case 18:
        name = reader.string("name");
        break;
      case 25:
        expiresAtMs = reader.double();
        break;
      case 34:
        device = reader.string("device");
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { secret, name, expiresAtMs, device };
}

export type LogoutResponse = Readonly<Record<string, never>>;

export function writeLogoutResponse(_writer: Writer, _message: Init<LogoutResponse>): void {
}

export function readLogoutResponse(reader: Reader, end: number): LogoutResponse {
  while (reader.at < end) {
    reader.unknown(reader.uint());
  }
  reader.ended(end);
  return {};
}

export interface ListUsersRequest {
  readonly read: Read | null;
}

export function writeListUsersRequest(writer: Writer, message: Init<ListUsersRequest>): void {
  if (message.read !== undefined && message.read !== null) writer.nested(10, writeRead, message.read);
}

export function readListUsersRequest(reader: Reader, end: number): ListUsersRequest {
  let read: Read | null = null;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        read = reader.nested(readRead);
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { read };
}

export interface ListUsersResponse {
  readonly freshness: Freshness | null;
  readonly users: readonly UserInfo[];
}

export function writeListUsersResponse(writer: Writer, message: Init<ListUsersResponse>): void {
  if (message.freshness !== undefined && message.freshness !== null) writer.nested(10, writeFreshness, message.freshness);
  for (const item of message.users ?? []) writer.nested(18, writeUserInfo, item);
}

export function readListUsersResponse(reader: Reader, end: number): ListUsersResponse {
  let freshness: Freshness | null = null;
  let users: UserInfo[] | undefined;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        freshness = reader.nested(readFreshness);
        break;
      case 18:
        (users ??= []).push(reader.nested(readUserInfo));
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { freshness, users: users ?? none };
}

export interface UserInfo {
  readonly name: string;
  readonly role: string;
  readonly apiTokens: readonly ApiTokenInfo[];
  readonly keys: readonly string[];
  readonly invited: boolean;
  readonly hasPassword: boolean;
  readonly issuer: string;
}

export function writeUserInfo(writer: Writer, message: Init<UserInfo>): void {
  if (message.name) writer.string(10, message.name);
  if (message.role) writer.string(18, message.role);
  for (const item of message.apiTokens ?? []) writer.nested(162, writeApiTokenInfo, item);
  for (const item of message.keys ?? []) writer.string(26, item);
  if (message.invited) writer.bool(32, message.invited);
  if (message.hasPassword) writer.bool(40, message.hasPassword);
  if (message.issuer) writer.string(50, message.issuer);
}

export function readUserInfo(reader: Reader, end: number): UserInfo {
  let name: string = "";
  let role: string = "";
  let apiTokens: ApiTokenInfo[] | undefined;
  let keys: string[] | undefined;
  let invited: boolean = false;
  let hasPassword: boolean = false;
  let issuer: string = "";
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        name = reader.string("name");
        break;
      case 18:
        role = reader.string("role");
        break;
      case 162:
        (apiTokens ??= []).push(reader.nested(readApiTokenInfo));
        break;
      case 26:
        (keys ??= []).push(reader.string("keys"));
        break;
      case 32:
        invited = reader.bool();
        break;
      case 40:
        hasPassword = reader.bool();
        break;
      case 50:
        issuer = reader.string("issuer");
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { name, role, apiTokens: apiTokens ?? none, keys: keys ?? none, invited, hasPassword, issuer };
}

export interface SetUserRoleRequest {
  readonly request: RequestId | null;
  readonly name: string;
  readonly role: string;
}

export function writeSetUserRoleRequest(writer: Writer, message: Init<SetUserRoleRequest>): void {
  if (message.request !== undefined && message.request !== null) writer.nested(10, writeRequestId, message.request);
  if (message.name) writer.string(18, message.name);
  if (message.role) writer.string(26, message.role);
}

export function readSetUserRoleRequest(reader: Reader, end: number): SetUserRoleRequest {
  let request: RequestId | null = null;
  let name: string = "";
  let role: string = "";
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        request = reader.nested(readRequestId);
        break;
      case 18:
        name = reader.string("name");
        break;
      case 26:
        role = reader.string("role");
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { request, name, role };
}

export interface CreateApiTokenRequest {
  readonly request: RequestId | null;
  readonly name: string;
  readonly role: string;
  readonly ttlSeconds: number;
  readonly label: string;
}

export function writeCreateApiTokenRequest(writer: Writer, message: Init<CreateApiTokenRequest>): void {
  if (message.request !== undefined && message.request !== null) writer.nested(10, writeRequestId, message.request);
  if (message.name) writer.string(18, message.name);
  if (message.role) writer.string(26, message.role);
  if (message.ttlSeconds) writer.uint(32, message.ttlSeconds);
  if (message.label) writer.string(42, message.label);
}

export function readCreateApiTokenRequest(reader: Reader, end: number): CreateApiTokenRequest {
  let request: RequestId | null = null;
  let name: string = "";
  let role: string = "";
  let ttlSeconds: number = 0;
  let label: string = "";
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        request = reader.nested(readRequestId);
        break;
      case 18:
        name = reader.string("name");
        break;
      case 26:
        role = reader.string("role");
        break;
      case 32:
        ttlSeconds = reader.uint();
        break;
      case 42:
        label = reader.string("label");
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { request, name, role, ttlSeconds, label };
}

export interface CreateApiTokenResponse {
  readonly token: string;
  readonly info: ApiTokenInfo | null;
}

export function writeCreateApiTokenResponse(writer: Writer, message: Init<CreateApiTokenResponse>): void {
  if (message.token) writer.string(10, message.token);
  if (message.info !== undefined && message.info !== null) writer.nested(18, writeApiTokenInfo, message.info);
}

export function readCreateApiTokenResponse(reader: Reader, end: number): CreateApiTokenResponse {
  let token: string = "";
  let info: ApiTokenInfo | null = null;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        token = reader.string("token");
        break;
      case 18:
        info = reader.nested(readApiTokenInfo);
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { token, info };
}

export interface ApiTokenInfo {
  readonly id: string;
  readonly role: string;
  readonly label: string;
  readonly expiresAtMs: number;
}

export function writeApiTokenInfo(writer: Writer, message: Init<ApiTokenInfo>): void {
  if (message.id) writer.string(10, message.id);
  if (message.role) writer.string(18, message.role);
  if (message.label) writer.string(26, message.label);
  if (message.expiresAtMs) writer.double(33, message.expiresAtMs);
}

export function readApiTokenInfo(reader: Reader, end: number): ApiTokenInfo {
  let id: string = "";
  let role: string = "";
  let label: string = "";
  let expiresAtMs: number = 0;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        id = reader.string("id");
        break;
      case 18:
        role = reader.string("role");
        break;
      case 26:
        label = reader.string("label");
        break;
      case 33:
        expiresAtMs = reader.double();
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { id, role, label, expiresAtMs };
}

export interface RevokeApiTokenRequest {
  readonly request: RequestId | null;
  readonly name: string;
  readonly id: string;
}

export function writeRevokeApiTokenRequest(writer: Writer, message: Init<RevokeApiTokenRequest>): void {
  if (message.request !== undefined && message.request !== null) writer.nested(10, writeRequestId, message.request);
  if (message.name) writer.string(18, message.name);
  if (message.id) writer.string(26, message.id);
}

export function readRevokeApiTokenRequest(reader: Reader, end: number): RevokeApiTokenRequest {
  let request: RequestId | null = null;
  let name: string = "";
  let id: string = "";
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        request = reader.nested(readRequestId);
        break;
      case 18:
        name = reader.string("name");
        break;
      case 26:
        id = reader.string("id");
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { request, name, id };
}

export interface RevokeApiTokenResponse {
  readonly index: number;
}

export function writeRevokeApiTokenResponse(writer: Writer, message: Init<RevokeApiTokenResponse>): void {
  if (message.index) writer.uint(8, message.index);
}

export function readRevokeApiTokenResponse(reader: Reader, end: number): RevokeApiTokenResponse {
  let index: number = 0;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 8:
        index = reader.uint();
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { index };
}

export interface SetUserRoleResponse {
  readonly index: number;
  readonly changed: boolean;
}

export function writeSetUserRoleResponse(writer: Writer, message: Init<SetUserRoleResponse>): void {
  if (message.index) writer.uint(8, message.index);
  if (message.changed) writer.bool(16, message.changed);
}

export function readSetUserRoleResponse(reader: Reader, end: number): SetUserRoleResponse {
  let index: number = 0;
  let changed: boolean = false;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 8:
        index = reader.uint();
        break;
      case 16:
        changed = reader.bool();
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { index, changed };
}

export interface RemoveUserRequest {
  readonly request: RequestId | null;
  readonly name: string;
}

export function writeRemoveUserRequest(writer: Writer, message: Init<RemoveUserRequest>): void {
  if (message.request !== undefined && message.request !== null) writer.nested(10, writeRequestId, message.request);
  if (message.name) writer.string(18, message.name);
}

export function readRemoveUserRequest(reader: Reader, end: number): RemoveUserRequest {
  let request: RequestId | null = null;
  let name: string = "";
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        request = reader.nested(readRequestId);
        break;
      case 18:
        name = reader.string("name");
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { request, name };
}

export interface RemoveUserResponse {
  readonly index: number;
}

export function writeRemoveUserResponse(writer: Writer, message: Init<RemoveUserResponse>): void {
  if (message.index) writer.uint(8, message.index);
}

export function readRemoveUserResponse(reader: Reader, end: number): RemoveUserResponse {
  let index: number = 0;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 8:
        index = reader.uint();
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { index };
}

export interface ProjectRequest {
  readonly request: RequestId | null;
  readonly name: string;
  readonly limits: readonly ProjectResource[];
}

export function writeProjectRequest(writer: Writer, message: Init<ProjectRequest>): void {
  if (message.request !== undefined && message.request !== null) writer.nested(10, writeRequestId, message.request);
  if (message.name) writer.string(18, message.name);
  for (const item of message.limits ?? []) writer.nested(26, writeProjectResource, item);
}

export function readProjectRequest(reader: Reader, end: number): ProjectRequest {
  let request: RequestId | null = null;
  let name: string = "";
  let limits: ProjectResource[] | undefined;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        request = reader.nested(readRequestId);
        break;
      case 18:
        name = reader.string("name");
        break;
      case 26:
        (limits ??= []).push(reader.nested(readProjectResource));
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { request, name, limits: limits ?? none };
}

export interface ProjectResource {
  readonly resource: string;
  readonly isLimited: boolean;
  readonly limit: number;
  readonly used: number;
}

export function writeProjectResource(writer: Writer, message: Init<ProjectResource>): void {
  if (message.resource) writer.string(10, message.resource);
  if (message.isLimited) writer.bool(16, message.isLimited);
  if (message.limit) writer.uint(24, message.limit);
  if (message.used) writer.uint(32, message.used);
}

export function readProjectResource(reader: Reader, end: number): ProjectResource {
  let resource: string = "";
  let isLimited: boolean = false;
  let limit: number = 0;
  let used: number = 0;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        resource = reader.string("resource");
        break;
      case 16:
        isLimited = reader.bool();
        break;
      case 24:
        limit = reader.uint();
        break;
      case 32:
        used = reader.uint();
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { resource, isLimited, limit, used };
}

export interface ProjectResponse {
  readonly index: number;
  readonly changed: boolean;
  readonly project: ProjectView | null;
}

export function writeProjectResponse(writer: Writer, message: Init<ProjectResponse>): void {
  if (message.index) writer.uint(8, message.index);
  if (message.changed) writer.bool(16, message.changed);
  if (message.project !== undefined && message.project !== null) writer.nested(26, writeProjectView, message.project);
}

export function readProjectResponse(reader: Reader, end: number): ProjectResponse {
  let index: number = 0;
  let changed: boolean = false;
  let project: ProjectView | null = null;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 8:
        index = reader.uint();
        break;
      case 16:
        changed = reader.bool();
        break;
      case 26:
        project = reader.nested(readProjectView);
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { index, changed, project };
}

export interface ProjectView {
  readonly name: string;
  readonly resources: readonly ProjectResource[];
}

export function writeProjectView(writer: Writer, message: Init<ProjectView>): void {
  if (message.name) writer.string(10, message.name);
  for (const item of message.resources ?? []) writer.nested(18, writeProjectResource, item);
}

export function readProjectView(reader: Reader, end: number): ProjectView {
  let name: string = "";
  let resources: ProjectResource[] | undefined;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        name = reader.string("name");
        break;
      case 18:
        (resources ??= []).push(reader.nested(readProjectResource));
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { name, resources: resources ?? none };
}

export interface ListProjectsRequest {
  readonly read: Read | null;
}

export function writeListProjectsRequest(writer: Writer, message: Init<ListProjectsRequest>): void {
  if (message.read !== undefined && message.read !== null) writer.nested(10, writeRead, message.read);
}

export function readListProjectsRequest(reader: Reader, end: number): ListProjectsRequest {
  let read: Read | null = null;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        read = reader.nested(readRead);
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { read };
}

export interface ListProjectsResponse {
  readonly freshness: Freshness | null;
  readonly projects: readonly ProjectView[];
}

export function writeListProjectsResponse(writer: Writer, message: Init<ListProjectsResponse>): void {
  if (message.freshness !== undefined && message.freshness !== null) writer.nested(10, writeFreshness, message.freshness);
  for (const item of message.projects ?? []) writer.nested(18, writeProjectView, item);
}

export function readListProjectsResponse(reader: Reader, end: number): ListProjectsResponse {
  let freshness: Freshness | null = null;
  let projects: ProjectView[] | undefined;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        freshness = reader.nested(readFreshness);
        break;
      case 18:
        (projects ??= []).push(reader.nested(readProjectView));
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { freshness, projects: projects ?? none };
}

export interface NetworkRequest {
  readonly request: RequestId | null;
  readonly name: string;
  readonly settings: NetworkSettings | null;
}

export function writeNetworkRequest(writer: Writer, message: Init<NetworkRequest>): void {
  if (message.request !== undefined && message.request !== null) writer.nested(10, writeRequestId, message.request);
  if (message.name) writer.string(18, message.name);
  if (message.settings !== undefined && message.settings !== null) writer.nested(26, writeNetworkSettings, message.settings);
}

export function readNetworkRequest(reader: Reader, end: number): NetworkRequest {
  let request: RequestId | null = null;
  let name: string = "";
  let settings: NetworkSettings | null = null;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        request = reader.nested(readRequestId);
        break;
      case 18:
        name = reader.string("name");
        break;
      case 26:
        settings = reader.nested(readNetworkSettings);
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { request, name, settings };
}

export interface NetworkSettings {
  readonly range: string;
  readonly internal: boolean;
  readonly encrypted: boolean;
  readonly project: string;
  readonly bridge: string;
  readonly vlan: number;
  readonly poolFirst: string;
  readonly poolLast: string;
  readonly gateway: string;
  readonly dns: readonly string[];
}

export function writeNetworkSettings(writer: Writer, message: Init<NetworkSettings>): void {
  if (message.range) writer.string(10, message.range);
  if (message.internal) writer.bool(16, message.internal);
  if (message.encrypted) writer.bool(24, message.encrypted);
  if (message.project) writer.string(34, message.project);
  if (message.bridge) writer.string(42, message.bridge);
  if (message.vlan) writer.uint(48, message.vlan);
  if (message.poolFirst) writer.string(58, message.poolFirst);
  if (message.poolLast) writer.string(66, message.poolLast);
  if (message.gateway) writer.string(74, message.gateway);
  for (const item of message.dns ?? []) writer.string(82, item);
}

export function readNetworkSettings(reader: Reader, end: number): NetworkSettings {
  let range: string = "";
  let internal: boolean = false;
  let encrypted: boolean = false;
  let project: string = "";
  let bridge: string = "";
  let vlan: number = 0;
  let poolFirst: string = "";
  let poolLast: string = "";
  let gateway: string = "";
  let dns: string[] | undefined;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        range = reader.string("range");
        break;
      case 16:
        internal = reader.bool();
        break;
      case 24:
        encrypted = reader.bool();
        break;
      case 34:
        project = reader.string("project");
        break;
      case 42:
        bridge = reader.string("bridge");
        break;
      case 48:
        vlan = reader.uint();
        break;
      case 58:
        poolFirst = reader.string("pool_first");
        break;
      case 66:
        poolLast = reader.string("pool_last");
        break;
      case 74:
        gateway = reader.string("gateway");
        break;
      case 82:
        (dns ??= []).push(reader.string("dns"));
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { range, internal, encrypted, project, bridge, vlan, poolFirst, poolLast, gateway, dns: dns ?? none };
}

export interface NetworkResponse {
  readonly index: number;
  readonly network: NetworkView | null;
}

export function writeNetworkResponse(writer: Writer, message: Init<NetworkResponse>): void {
  if (message.index) writer.uint(8, message.index);
  if (message.network !== undefined && message.network !== null) writer.nested(18, writeNetworkView, message.network);
}

export function readNetworkResponse(reader: Reader, end: number): NetworkResponse {
  let index: number = 0;
  let network: NetworkView | null = null;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 8:
        index = reader.uint();
        break;
      case 18:
        network = reader.nested(readNetworkView);
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { index, network };
}

export interface NetworkView {
  readonly name: string;
  readonly number: number;
  readonly settings: NetworkSettings | null;
  readonly vms: number;
  readonly addresses: number;
  readonly absent: readonly AbsentWorker[];
}

export function writeNetworkView(writer: Writer, message: Init<NetworkView>): void {
  if (message.name) writer.string(10, message.name);
  if (message.number) writer.uint(16, message.number);
  if (message.settings !== undefined && message.settings !== null) writer.nested(26, writeNetworkSettings, message.settings);
  if (message.vms) writer.uint(32, message.vms);
  if (message.addresses) writer.uint(40, message.addresses);
  for (const item of message.absent ?? []) writer.nested(50, writeAbsentWorker, item);
}

export function readNetworkView(reader: Reader, end: number): NetworkView {
  let name: string = "";
  let number: number = 0;
  let settings: NetworkSettings | null = null;
  let vms: number = 0;
  let addresses: number = 0;
  let absent: AbsentWorker[] | undefined;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        name = reader.string("name");
        break;
      case 16:
        number = reader.uint();
        break;
      case 26:
        settings = reader.nested(readNetworkSettings);
        break;
      case 32:
        vms = reader.uint();
        break;
      case 40:
        addresses = reader.uint();
        break;
      case 50:
        (absent ??= []).push(reader.nested(readAbsentWorker));
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { name, number, settings, vms, addresses, absent: absent ?? none };
}

export interface AbsentWorker {
  readonly name: string;
  readonly reason: string;
}

export function writeAbsentWorker(writer: Writer, message: Init<AbsentWorker>): void {
  if (message.name) writer.string(10, message.name);
  if (message.reason) writer.string(18, message.reason);
}

export function readAbsentWorker(reader: Reader, end: number): AbsentWorker {
  let name: string = "";
  let reason: string = "";
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        name = reader.string("name");
        break;
      case 18:
        reason = reader.string("reason");
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { name, reason };
}

export interface ListNetworksRequest {
  readonly read: Read | null;
}

export function writeListNetworksRequest(writer: Writer, message: Init<ListNetworksRequest>): void {
  if (message.read !== undefined && message.read !== null) writer.nested(10, writeRead, message.read);
}

export function readListNetworksRequest(reader: Reader, end: number): ListNetworksRequest {
  let read: Read | null = null;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        read = reader.nested(readRead);
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { read };
}

export interface ListNetworksResponse {
  readonly freshness: Freshness | null;
  readonly networks: readonly NetworkView[];
}

export function writeListNetworksResponse(writer: Writer, message: Init<ListNetworksResponse>): void {
  if (message.freshness !== undefined && message.freshness !== null) writer.nested(10, writeFreshness, message.freshness);
  for (const item of message.networks ?? []) writer.nested(18, writeNetworkView, item);
}

export function readListNetworksResponse(reader: Reader, end: number): ListNetworksResponse {
  let freshness: Freshness | null = null;
  let networks: NetworkView[] | undefined;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        freshness = reader.nested(readFreshness);
        break;
      case 18:
        (networks ??= []).push(reader.nested(readNetworkView));
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { freshness, networks: networks ?? none };
}

export interface TunnelKeyRequest {
  readonly spi: number;
  readonly renew: boolean;
  readonly lacksKey: boolean;
}

export function writeTunnelKeyRequest(writer: Writer, message: Init<TunnelKeyRequest>): void {
  if (message.spi) writer.uint(8, message.spi);
  if (message.renew) writer.bool(16, message.renew);
  if (message.lacksKey) writer.bool(24, message.lacksKey);
}

export function readTunnelKeyRequest(reader: Reader, end: number): TunnelKeyRequest {
  let spi: number = 0;
  let renew: boolean = false;
  let lacksKey: boolean = false;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 8:
        spi = reader.uint();
        break;
      case 16:
        renew = reader.bool();
        break;
      case 24:
        lacksKey = reader.bool();
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { spi, renew, lacksKey };
}

export interface TunnelKeyResponse {
  readonly spi: number;
  readonly key: string;
}

export function writeTunnelKeyResponse(writer: Writer, message: Init<TunnelKeyResponse>): void {
  if (message.spi) writer.uint(8, message.spi);
  if (message.key) writer.string(18, message.key);
}

export function readTunnelKeyResponse(reader: Reader, end: number): TunnelKeyResponse {
  let spi: number = 0;
  let key: string = "";
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 8:
        spi = reader.uint();
        break;
      case 18:
        key = reader.string("key");
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { spi, key };
}

export interface NetworkStatusRequest {
  readonly name: string;
  readonly onlyHere: boolean;
}

export function writeNetworkStatusRequest(writer: Writer, message: Init<NetworkStatusRequest>): void {
  if (message.name) writer.string(10, message.name);
  if (message.onlyHere) writer.bool(16, message.onlyHere);
}

export function readNetworkStatusRequest(reader: Reader, end: number): NetworkStatusRequest {
  let name: string = "";
  let onlyHere: boolean = false;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        name = reader.string("name");
        break;
      case 16:
        onlyHere = reader.bool();
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { name, onlyHere };
}

export interface NetworkStatusResponse {
  readonly workers: readonly NetworkWorker[];
  readonly findings: readonly NetworkFinding[];
}

export function writeNetworkStatusResponse(writer: Writer, message: Init<NetworkStatusResponse>): void {
  for (const item of message.workers ?? []) writer.nested(10, writeNetworkWorker, item);
  for (const item of message.findings ?? []) writer.nested(18, writeNetworkFinding, item);
}

export function readNetworkStatusResponse(reader: Reader, end: number): NetworkStatusResponse {
  let workers: NetworkWorker[] | undefined;
  let findings: NetworkFinding[] | undefined;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        (workers ??= []).push(reader.nested(readNetworkWorker));
        break;
      case 18:
        (findings ??= []).push(reader.nested(readNetworkFinding));
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { workers: workers ?? none, findings: findings ?? none };
}

export interface NetworkWorker {
  readonly name: string;
  readonly host: string;
  readonly address: string;
  readonly vms: number;
  readonly pid: number;
  readonly probes: readonly NetworkProbe[];
}

export function writeNetworkWorker(writer: Writer, message: Init<NetworkWorker>): void {
  if (message.name) writer.string(10, message.name);
  if (message.host) writer.string(18, message.host);
  if (message.address) writer.string(26, message.address);
  if (message.vms) writer.uint(32, message.vms);
  if (message.pid) writer.uint(40, message.pid);
  for (const item of message.probes ?? []) writer.nested(50, writeNetworkProbe, item);
}

export function readNetworkWorker(reader: Reader, end: number): NetworkWorker {
  let name: string = "";
  let host: string = "";
  let address: string = "";
  let vms: number = 0;
  let pid: number = 0;
  let probes: NetworkProbe[] | undefined;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        name = reader.string("name");
        break;
      case 18:
        host = reader.string("host");
        break;
      case 26:
        address = reader.string("address");
        break;
      case 32:
        vms = reader.uint();
        break;
      case 40:
        pid = reader.uint();
        break;
      case 50:
        (probes ??= []).push(reader.nested(readNetworkProbe));
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { name, host, address, vms, pid, probes: probes ?? none };
}

export interface NetworkProbe {
  readonly node: string;
  readonly hasArp: boolean;
  readonly largestBytes: number;
  readonly hasTcp: boolean;
  readonly pathMtu: number;
}

export function writeNetworkProbe(writer: Writer, message: Init<NetworkProbe>): void {
  if (message.node) writer.string(10, message.node);
  if (message.hasArp) writer.bool(16, message.hasArp);
  if (message.largestBytes) writer.uint(24, message.largestBytes);
  if (message.hasTcp) writer.bool(32, message.hasTcp);
  if (message.pathMtu) writer.uint(40, message.pathMtu);
}

export function readNetworkProbe(reader: Reader, end: number): NetworkProbe {
  let node: string = "";
  let hasArp: boolean = false;
  let largestBytes: number = 0;
  let hasTcp: boolean = false;
  let pathMtu: number = 0;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        node = reader.string("node");
        break;
      case 16:
        hasArp = reader.bool();
        break;
      case 24:
        largestBytes = reader.uint();
        break;
      case 32:
        hasTcp = reader.bool();
        break;
      case 40:
        pathMtu = reader.uint();
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { node, hasArp, largestBytes, hasTcp, pathMtu };
}

export interface NetworkFinding {
  readonly kind: string;
  readonly node: string;
  readonly peer: string;
  readonly port: number;
  readonly text: string;
  readonly next: string;
}

export function writeNetworkFinding(writer: Writer, message: Init<NetworkFinding>): void {
  if (message.kind) writer.string(10, message.kind);
  if (message.node) writer.string(18, message.node);
  if (message.peer) writer.string(26, message.peer);
  if (message.port) writer.uint(32, message.port);
  if (message.text) writer.string(42, message.text);
  if (message.next) writer.string(50, message.next);
}

export function readNetworkFinding(reader: Reader, end: number): NetworkFinding {
  let kind: string = "";
  let node: string = "";
  let peer: string = "";
  let port: number = 0;
  let text: string = "";
  let next: string = "";
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        kind = reader.string("kind");
        break;
      case 18:
        node = reader.string("node");
        break;
      case 26:
        peer = reader.string("peer");
        break;
      case 32:
        port = reader.uint();
        break;
      case 42:
        text = reader.string("text");
        break;
      case 50:
        next = reader.string("next");
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { kind, node, peer, port, text, next };
}

export interface LoginRequest {
  readonly name: string;
  readonly secret: string;
}

export function writeLoginRequest(writer: Writer, message: Init<LoginRequest>): void {
  if (message.name) writer.string(10, message.name);
  if (message.secret) writer.string(18, message.secret);
}

export function readLoginRequest(reader: Reader, end: number): LoginRequest {
  let name: string = "";
  let secret: string = "";
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        name = reader.string("name");
        break;
      case 18:
        secret = reader.string("secret");
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { name, secret };
}

export interface LoginResponse {
  readonly role: string;
  readonly contacts: ContactsResponse | null;
}

export function writeLoginResponse(writer: Writer, message: Init<LoginResponse>): void {
  if (message.role) writer.string(10, message.role);
  if (message.contacts !== undefined && message.contacts !== null) writer.nested(18, writeContactsResponse, message.contacts);
}

export function readLoginResponse(reader: Reader, end: number): LoginResponse {
  let role: string = "";
  let contacts: ContactsResponse | null = null;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        role = reader.string("role");
        break;
      case 18:
        contacts = reader.nested(readContactsResponse);
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { role, contacts };
}

export type ContactsRequest = Readonly<Record<string, never>>;

export function writeContactsRequest(_writer: Writer, _message: Init<ContactsRequest>): void {
}

export function readContactsRequest(reader: Reader, end: number): ContactsRequest {
  while (reader.at < end) {
    reader.unknown(reader.uint());
  }
  reader.ended(end);
  return {};
}

export interface ContactsResponse {
  readonly clusterId: string;
  readonly authorities: readonly Buffer[];
  readonly nodes: readonly Contact[];
}

export function writeContactsResponse(writer: Writer, message: Init<ContactsResponse>): void {
  if (message.clusterId) writer.string(10, message.clusterId);
  for (const item of message.authorities ?? []) writer.bytes(18, item);
  for (const item of message.nodes ?? []) writer.nested(26, writeContact, item);
}

export function readContactsResponse(reader: Reader, end: number): ContactsResponse {
  let clusterId: string = "";
  let authorities: Buffer[] | undefined;
  let nodes: Contact[] | undefined;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        clusterId = reader.string("cluster_id");
        break;
      case 18:
        (authorities ??= []).push(reader.bytes());
        break;
      case 26:
        (nodes ??= []).push(reader.nested(readContact));
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { clusterId, authorities: authorities ?? none, nodes: nodes ?? none };
}

export interface Contact {
  readonly id: string;
  readonly name: string;
  readonly address: string;
  readonly keys: readonly string[];
}

export function writeContact(writer: Writer, message: Init<Contact>): void {
  if (message.id) writer.string(10, message.id);
  if (message.name) writer.string(18, message.name);
  if (message.address) writer.string(26, message.address);
  for (const item of message.keys ?? []) writer.string(34, item);
}

export function readContact(reader: Reader, end: number): Contact {
  let id: string = "";
  let name: string = "";
  let address: string = "";
  let keys: string[] | undefined;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        id = reader.string("id");
        break;
      case 18:
        name = reader.string("name");
        break;
      case 26:
        address = reader.string("address");
        break;
      case 34:
        (keys ??= []).push(reader.string("keys"));
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { id, name, address, keys: keys ?? none };
}

export interface ReportViolationRequest {
  readonly request: RequestId | null;
  readonly nodeId: string;
  readonly seq: number;
  readonly law: string;
  readonly detail: string;
}

export function writeReportViolationRequest(writer: Writer, message: Init<ReportViolationRequest>): void {
  if (message.request !== undefined && message.request !== null) writer.nested(10, writeRequestId, message.request);
  if (message.nodeId) writer.string(18, message.nodeId);
  if (message.seq) writer.uint(24, message.seq);
  if (message.law) writer.string(34, message.law);
  if (message.detail) writer.string(42, message.detail);
}

export function readReportViolationRequest(reader: Reader, end: number): ReportViolationRequest {
  let request: RequestId | null = null;
  let nodeId: string = "";
  let seq: number = 0;
  let law: string = "";
  let detail: string = "";
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        request = reader.nested(readRequestId);
        break;
      case 18:
        nodeId = reader.string("node_id");
        break;
      case 24:
        seq = reader.uint();
        break;
      case 34:
        law = reader.string("law");
        break;
      case 42:
        detail = reader.string("detail");
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { request, nodeId, seq, law, detail };
}

export interface ReportViolationResponse {
  readonly index: number;
  readonly changed: boolean;
}

export function writeReportViolationResponse(writer: Writer, message: Init<ReportViolationResponse>): void {
  if (message.index) writer.uint(8, message.index);
  if (message.changed) writer.bool(16, message.changed);
}

export function readReportViolationResponse(reader: Reader, end: number): ReportViolationResponse {
  let index: number = 0;
  let changed: boolean = false;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 8:
        index = reader.uint();
        break;
      case 16:
        changed = reader.bool();
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { index, changed };
}

export interface ViolatingLine {
  readonly node: string;
  readonly seq: number;
  readonly law: string;
}

export function writeViolatingLine(writer: Writer, message: Init<ViolatingLine>): void {
  if (message.node) writer.string(10, message.node);
  if (message.seq) writer.uint(16, message.seq);
  if (message.law) writer.string(26, message.law);
}

export function readViolatingLine(reader: Reader, end: number): ViolatingLine {
  let node: string = "";
  let seq: number = 0;
  let law: string = "";
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        node = reader.string("node");
        break;
      case 16:
        seq = reader.uint();
        break;
      case 26:
        law = reader.string("law");
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { node, seq, law };
}

export interface AcknowledgeViolationRequest {
  readonly request: RequestId | null;
  readonly text: string;
  readonly lines: readonly ViolatingLine[];
}

export function writeAcknowledgeViolationRequest(writer: Writer, message: Init<AcknowledgeViolationRequest>): void {
  if (message.request !== undefined && message.request !== null) writer.nested(10, writeRequestId, message.request);
  if (message.text) writer.string(18, message.text);
  for (const item of message.lines ?? []) writer.nested(26, writeViolatingLine, item);
}

export function readAcknowledgeViolationRequest(reader: Reader, end: number): AcknowledgeViolationRequest {
  let request: RequestId | null = null;
  let text: string = "";
  let lines: ViolatingLine[] | undefined;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        request = reader.nested(readRequestId);
        break;
      case 18:
        text = reader.string("text");
        break;
      case 26:
        (lines ??= []).push(reader.nested(readViolatingLine));
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { request, text, lines: lines ?? none };
}

export interface Acknowledgement {
  readonly lines: readonly ViolatingLine[];
  readonly by: string;
  readonly text: string;
  readonly timeMs: number;
}

export function writeAcknowledgement(writer: Writer, message: Init<Acknowledgement>): void {
  for (const item of message.lines ?? []) writer.nested(10, writeViolatingLine, item);
  if (message.by) writer.string(18, message.by);
  if (message.text) writer.string(26, message.text);
  if (message.timeMs) writer.double(33, message.timeMs);
}

export function readAcknowledgement(reader: Reader, end: number): Acknowledgement {
  let lines: ViolatingLine[] | undefined;
  let by: string = "";
  let text: string = "";
  let timeMs: number = 0;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        (lines ??= []).push(reader.nested(readViolatingLine));
        break;
      case 18:
        by = reader.string("by");
        break;
      case 26:
        text = reader.string("text");
        break;
      case 33:
        timeMs = reader.double();
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { lines: lines ?? none, by, text, timeMs };
}

export type NodeSettingsRequest = Readonly<Record<string, never>>;

export function writeNodeSettingsRequest(_writer: Writer, _message: Init<NodeSettingsRequest>): void {
}

export function readNodeSettingsRequest(reader: Reader, end: number): NodeSettingsRequest {
  while (reader.at < end) {
    reader.unknown(reader.uint());
  }
  reader.ended(end);
  return {};
}

export interface NodeSettingsResponse {
  readonly file: string;
  readonly settings: readonly NodeSetting[];
}

export function writeNodeSettingsResponse(writer: Writer, message: Init<NodeSettingsResponse>): void {
  if (message.file) writer.string(10, message.file);
  for (const item of message.settings ?? []) writer.nested(18, writeNodeSetting, item);
}

export function readNodeSettingsResponse(reader: Reader, end: number): NodeSettingsResponse {
  let file: string = "";
  let settings: NodeSetting[] | undefined;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        file = reader.string("file");
        break;
      case 18:
        (settings ??= []).push(reader.nested(readNodeSetting));
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { file, settings: settings ?? none };
}

export interface NodeSetting {
  readonly name: string;
  readonly value: string;
  readonly source: string;
}

export function writeNodeSetting(writer: Writer, message: Init<NodeSetting>): void {
  if (message.name) writer.string(10, message.name);
  if (message.value) writer.string(18, message.value);
  if (message.source) writer.string(26, message.source);
}

export function readNodeSetting(reader: Reader, end: number): NodeSetting {
  let name: string = "";
  let value: string = "";
  let source: string = "";
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        name = reader.string("name");
        break;
      case 18:
        value = reader.string("value");
        break;
      case 26:
        source = reader.string("source");
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { name, value, source };
}

export type ReloadNodeRequest = Readonly<Record<string, never>>;

export function writeReloadNodeRequest(_writer: Writer, _message: Init<ReloadNodeRequest>): void {
}

export function readReloadNodeRequest(reader: Reader, end: number): ReloadNodeRequest {
  while (reader.at < end) {
    reader.unknown(reader.uint());
  }
  reader.ended(end);
  return {};
}

export interface ReloadNodeResponse {
  readonly file: string;
  readonly changes: readonly SettingChange[];
  readonly certificatesChanged: boolean;
}

export function writeReloadNodeResponse(writer: Writer, message: Init<ReloadNodeResponse>): void {
  if (message.file) writer.string(10, message.file);
  for (const item of message.changes ?? []) writer.nested(18, writeSettingChange, item);
  if (message.certificatesChanged) writer.bool(24, message.certificatesChanged);
}

export function readReloadNodeResponse(reader: Reader, end: number): ReloadNodeResponse {
  let file: string = "";
  let changes: SettingChange[] | undefined;
  let certificatesChanged: boolean = false;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        file = reader.string("file");
        break;
      case 18:
        (changes ??= []).push(reader.nested(readSettingChange));
        break;
      case 24:
        certificatesChanged = reader.bool();
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { file, changes: changes ?? none, certificatesChanged };
}

export interface SettingChange {
  readonly name: string;
  readonly former: string;
  readonly value: string;
  readonly needsRestart: boolean;
}

export function writeSettingChange(writer: Writer, message: Init<SettingChange>): void {
  if (message.name) writer.string(10, message.name);
  if (message.former) writer.string(18, message.former);
  if (message.value) writer.string(26, message.value);
  if (message.needsRestart) writer.bool(32, message.needsRestart);
}

export function readSettingChange(reader: Reader, end: number): SettingChange {
  let name: string = "";
  let former: string = "";
  let value: string = "";
  let needsRestart: boolean = false;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        name = reader.string("name");
        break;
      case 18:
        former = reader.string("former");
        break;
      case 26:
        value = reader.string("value");
        break;
      case 32:
        needsRestart = reader.bool();
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { name, former, value, needsRestart };
}

export interface NodeStatusRequest {
  readonly nodeId: string;
  readonly withUse: boolean;
  readonly keys: readonly string[];
  readonly evenIfRetired: boolean;
}

export function writeNodeStatusRequest(writer: Writer, message: Init<NodeStatusRequest>): void {
  if (message.nodeId) writer.string(10, message.nodeId);
  if (message.withUse) writer.bool(16, message.withUse);
  for (const item of message.keys ?? []) writer.string(26, item);
  if (message.evenIfRetired) writer.bool(32, message.evenIfRetired);
}

export function readNodeStatusRequest(reader: Reader, end: number): NodeStatusRequest {
  let nodeId: string = "";
  let withUse: boolean = false;
  let keys: string[] | undefined;
  let evenIfRetired: boolean = false;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        nodeId = reader.string("node_id");
        break;
      case 16:
        withUse = reader.bool();
        break;
      case 26:
        (keys ??= []).push(reader.string("keys"));
        break;
      case 32:
        evenIfRetired = reader.bool();
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { nodeId, withUse, keys: keys ?? none, evenIfRetired };
}

export interface NodeStatusResponse {
  readonly nodeId: string;
  readonly name: string;
  readonly address: string;
  readonly clusterId: string;
  readonly incarnation: number;
  readonly pid: number;
  readonly uptimeSeconds: number;
  readonly version: string;
  readonly dataDir: string;
  readonly groups: readonly GroupStatus[];
  readonly databaseBytes: number;
  readonly walBytes: number;
  readonly writeP50Ms: number;
  readonly writeP99Ms: number;
  readonly drivers: readonly DriverStatus[];
  readonly epoch: number;
  readonly commit: string | null;
  readonly program: ProgramLevels | null;
  readonly nextLevel: string;
  readonly stopping: boolean;
  readonly traceCheck: TraceCheck | null;
  readonly certificates: readonly CertificateStatus[];
  readonly use: MachineUse | null;
  readonly canSign: boolean | null;
  readonly secondCopies: readonly SecondCopyStatus[];
  readonly mayRun: boolean;
  readonly mayReboot: boolean;
  readonly endingGuests: readonly string[];
  readonly boot: string;
  readonly web: WebServer | null;
  readonly caller: CallerStatus | null;
  readonly tree: TreeSize | null;
  readonly opened: number | null;
  readonly diskLatencyMs: number;
  readonly retired: Retirement | null;
  readonly duplicatedIds: readonly string[];
}

export function writeNodeStatusResponse(writer: Writer, message: Init<NodeStatusResponse>): void {
  if (message.nodeId) writer.string(10, message.nodeId);
  if (message.name) writer.string(18, message.name);
  if (message.address) writer.string(26, message.address);
  if (message.clusterId) writer.string(34, message.clusterId);
  if (message.incarnation) writer.uint(40, message.incarnation);
  if (message.pid) writer.uint(48, message.pid);
  if (message.uptimeSeconds) writer.double(57, message.uptimeSeconds);
  if (message.version) writer.string(66, message.version);
  if (message.dataDir) writer.string(74, message.dataDir);
  for (const item of message.groups ?? []) writer.nested(82, writeGroupStatus, item);
  if (message.databaseBytes) writer.uint(88, message.databaseBytes);
  if (message.walBytes) writer.uint(96, message.walBytes);
  if (message.writeP50Ms) writer.double(105, message.writeP50Ms);
  if (message.writeP99Ms) writer.double(113, message.writeP99Ms);
  for (const item of message.drivers ?? []) writer.nested(122, writeDriverStatus, item);
  if (message.epoch) writer.uint(128, message.epoch);
  if (message.commit !== undefined && message.commit !== null) writer.string(138, message.commit);
  if (message.program !== undefined && message.program !== null) writer.nested(146, writeProgramLevels, message.program);
  if (message.nextLevel) writer.string(154, message.nextLevel);
  if (message.stopping) writer.bool(160, message.stopping);
  if (message.traceCheck !== undefined && message.traceCheck !== null) writer.nested(170, writeTraceCheck, message.traceCheck);
  for (const item of message.certificates ?? []) writer.nested(178, writeCertificateStatus, item);
  if (message.use !== undefined && message.use !== null) writer.nested(186, writeMachineUse, message.use);
  if (message.canSign !== undefined && message.canSign !== null) writer.bool(192, message.canSign);
  for (const item of message.secondCopies ?? []) writer.nested(202, writeSecondCopyStatus, item);
  if (message.mayRun) writer.bool(208, message.mayRun);
  if (message.mayReboot) writer.bool(216, message.mayReboot);
  for (const item of message.endingGuests ?? []) writer.string(386, item);
  if (message.boot) writer.string(394, message.boot);
  if (message.web !== undefined && message.web !== null) writer.nested(322, writeWebServer, message.web);
  if (message.caller !== undefined && message.caller !== null) writer.nested(242, writeCallerStatus, message.caller);
  if (message.tree !== undefined && message.tree !== null) writer.nested(250, writeTreeSize, message.tree);
  if (message.opened !== undefined && message.opened !== null) writer.uint(256, message.opened);
  if (message.diskLatencyMs) writer.uint(360, message.diskLatencyMs);
  if (message.retired !== undefined && message.retired !== null) writer.nested(370, writeRetirement, message.retired);
  for (const item of message.duplicatedIds ?? []) writer.string(378, item);
}

export function readNodeStatusResponse(reader: Reader, end: number): NodeStatusResponse {
  let nodeId: string = "";
  let name: string = "";
  let address: string = "";
  let clusterId: string = "";
  let incarnation: number = 0;
  let pid: number = 0;
  let uptimeSeconds: number = 0;
  let version: string = "";
  let dataDir: string = "";
  let groups: GroupStatus[] | undefined;
  let databaseBytes: number = 0;
  let walBytes: number = 0;
  let writeP50Ms: number = 0;
  let writeP99Ms: number = 0;
  let drivers: DriverStatus[] | undefined;
  let epoch: number = 0;
  let commit: string | null = null;
  let program: ProgramLevels | null = null;
  let nextLevel: string = "";
  let stopping: boolean = false;
  let traceCheck: TraceCheck | null = null;
  let certificates: CertificateStatus[] | undefined;
  let use: MachineUse | null = null;
  let canSign: boolean | null = null;
  let secondCopies: SecondCopyStatus[] | undefined;
  let mayRun: boolean = false;
  let mayReboot: boolean = false;
  let endingGuests: string[] | undefined;
  let boot: string = "";
  let web: WebServer | null = null;
  let caller: CallerStatus | null = null;
  let tree: TreeSize | null = null;
  let opened: number | null = null;
  let diskLatencyMs: number = 0;
  let retired: Retirement | null = null;
  let duplicatedIds: string[] | undefined;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        nodeId = reader.string("node_id");
        break;
      case 18:
        name = reader.string("name");
        break;
      case 26:
        address = reader.string("address");
        break;
      case 34:
        clusterId = reader.string("cluster_id");
        break;
      case 40:
        incarnation = reader.uint();
        break;
      case 48:
        pid = reader.uint();
        break;
      case 57:
        uptimeSeconds = reader.double();
        break;
      case 66:
        version = reader.string("version");
        break;
      case 74:
        dataDir = reader.string("data_dir");
        break;
      case 82:
        (groups ??= []).push(reader.nested(readGroupStatus));
        break;
      case 88:
        databaseBytes = reader.uint();
        break;
      case 96:
        walBytes = reader.uint();
        break;
      case 105:
        writeP50Ms = reader.double();
        break;
      case 113:
        writeP99Ms = reader.double();
        break;
      case 122:
        (drivers ??= []).push(reader.nested(readDriverStatus));
        break;
      case 128:
        epoch = reader.uint();
        break;
      case 138:
        commit = reader.string("commit");
        break;
      case 146:
        program = reader.nested(readProgramLevels);
        break;
      case 154:
        nextLevel = reader.string("next_level");
        break;
      case 160:
        stopping = reader.bool();
        break;
      case 170:
        traceCheck = reader.nested(readTraceCheck);
        break;
      case 178:
        (certificates ??= []).push(reader.nested(readCertificateStatus));
        break;
      case 186:
        use = reader.nested(readMachineUse);
        break;
      case 192:
        canSign = reader.bool();
        break;
      case 202:
        (secondCopies ??= []).push(reader.nested(readSecondCopyStatus));
        break;
      case 208:
        mayRun = reader.bool();
        break;
      case 216:
        mayReboot = reader.bool();
        break;
      case 386:
        (endingGuests ??= []).push(reader.string("ending_guests"));
        break;
      case 394:
        boot = reader.string("boot");
        break;
      case 322:
        web = reader.nested(readWebServer);
        break;
      case 242:
        caller = reader.nested(readCallerStatus);
        break;
      case 250:
        tree = reader.nested(readTreeSize);
        break;
      case 256:
        opened = reader.uint();
        break;
      case 360:
        diskLatencyMs = reader.uint();
        break;
      case 370:
        retired = reader.nested(readRetirement);
        break;
      case 378:
        (duplicatedIds ??= []).push(reader.string("duplicated_ids"));
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { nodeId, name, address, clusterId, incarnation, pid, uptimeSeconds, version, dataDir, groups: groups ?? none, databaseBytes, walBytes, writeP50Ms, writeP99Ms, drivers: drivers ?? none, epoch, commit, program, nextLevel, stopping, traceCheck, certificates: certificates ?? none, use, canSign, secondCopies: secondCopies ?? none, mayRun, mayReboot, endingGuests: endingGuests ?? none, boot, web, caller, tree, opened, diskLatencyMs, retired, duplicatedIds: duplicatedIds ?? none };
}

export interface Retirement {
  readonly cause: string;
  readonly message: string;
  readonly next: string;
}

export function writeRetirement(writer: Writer, message: Init<Retirement>): void {
  if (message.cause) writer.string(10, message.cause);
  if (message.message) writer.string(18, message.message);
  if (message.next) writer.string(26, message.next);
}

export function readRetirement(reader: Reader, end: number): Retirement {
  let cause: string = "";
  let message: string = "";
  let next: string = "";
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        cause = reader.string("cause");
        break;
      case 18:
        message = reader.string("message");
        break;
      case 26:
        next = reader.string("next");
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { cause, message, next };
}

export interface CallerStatus {
  readonly name: string;
  readonly role: string;
}

export function writeCallerStatus(writer: Writer, message: Init<CallerStatus>): void {
  if (message.name) writer.string(10, message.name);
  if (message.role) writer.string(18, message.role);
}

export function readCallerStatus(reader: Reader, end: number): CallerStatus {
  let name: string = "";
  let role: string = "";
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        name = reader.string("name");
        break;
      case 18:
        role = reader.string("role");
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { name, role };
}

export interface SecondCopyStatus {
  readonly vm: string;
  readonly ownerId: string;
  readonly nodeId: string;
  readonly inSync: boolean;
  readonly lacks: string;
}

export function writeSecondCopyStatus(writer: Writer, message: Init<SecondCopyStatus>): void {
  if (message.vm) writer.string(10, message.vm);
  if (message.ownerId) writer.string(18, message.ownerId);
  if (message.nodeId) writer.string(26, message.nodeId);
  if (message.inSync) writer.bool(32, message.inSync);
  if (message.lacks) writer.string(42, message.lacks);
}

export function readSecondCopyStatus(reader: Reader, end: number): SecondCopyStatus {
  let vm: string = "";
  let ownerId: string = "";
  let nodeId: string = "";
  let inSync: boolean = false;
  let lacks: string = "";
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        vm = reader.string("vm");
        break;
      case 18:
        ownerId = reader.string("owner_id");
        break;
      case 26:
        nodeId = reader.string("node_id");
        break;
      case 32:
        inSync = reader.bool();
        break;
      case 42:
        lacks = reader.string("lacks");
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { vm, ownerId, nodeId, inSync, lacks };
}

export interface MachineUse {
  readonly processors: number;
  readonly busySeconds: number;
  readonly memoryBytes: number;
  readonly freeMemoryBytes: number;
  readonly diskBytes: number;
  readonly freeDiskBytes: number;
  readonly vms: readonly VmUse[];
}

export function writeMachineUse(writer: Writer, message: Init<MachineUse>): void {
  if (message.processors) writer.uint(8, message.processors);
  if (message.busySeconds) writer.double(17, message.busySeconds);
  if (message.memoryBytes) writer.uint(24, message.memoryBytes);
  if (message.freeMemoryBytes) writer.uint(32, message.freeMemoryBytes);
  if (message.diskBytes) writer.uint(40, message.diskBytes);
  if (message.freeDiskBytes) writer.uint(48, message.freeDiskBytes);
  for (const item of message.vms ?? []) writer.nested(58, writeVmUse, item);
}

export function readMachineUse(reader: Reader, end: number): MachineUse {
  let processors: number = 0;
  let busySeconds: number = 0;
  let memoryBytes: number = 0;
  let freeMemoryBytes: number = 0;
  let diskBytes: number = 0;
  let freeDiskBytes: number = 0;
  let vms: VmUse[] | undefined;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 8:
        processors = reader.uint();
        break;
      case 17:
        busySeconds = reader.double();
        break;
      case 24:
        memoryBytes = reader.uint();
        break;
      case 32:
        freeMemoryBytes = reader.uint();
        break;
      case 40:
        diskBytes = reader.uint();
        break;
      case 48:
        freeDiskBytes = reader.uint();
        break;
      case 58:
        (vms ??= []).push(reader.nested(readVmUse));
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { processors, busySeconds, memoryBytes, freeMemoryBytes, diskBytes, freeDiskBytes, vms: vms ?? none };
}

export interface VmUse {
  readonly uuid: string;
  readonly name: string;
  readonly cpuSeconds: number;
  readonly memoryBytes: number;
}

export function writeVmUse(writer: Writer, message: Init<VmUse>): void {
  if (message.uuid) writer.string(10, message.uuid);
  if (message.name) writer.string(18, message.name);
  if (message.cpuSeconds) writer.double(25, message.cpuSeconds);
  if (message.memoryBytes) writer.uint(32, message.memoryBytes);
}

export function readVmUse(reader: Reader, end: number): VmUse {
  let uuid: string = "";
  let name: string = "";
  let cpuSeconds: number = 0;
  let memoryBytes: number = 0;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        uuid = reader.string("uuid");
        break;
      case 18:
        name = reader.string("name");
        break;
      case 25:
        cpuSeconds = reader.double();
        break;
      case 32:
        memoryBytes = reader.uint();
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { uuid, name, cpuSeconds, memoryBytes };
}

export interface CertificateStatus {
  readonly kind: string;
  readonly expiresMs: number;
}

export function writeCertificateStatus(writer: Writer, message: Init<CertificateStatus>): void {
  if (message.kind) writer.string(10, message.kind);
  if (message.expiresMs) writer.double(17, message.expiresMs);
}

export function readCertificateStatus(reader: Reader, end: number): CertificateStatus {
  let kind: string = "";
  let expiresMs: number = 0;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        kind = reader.string("kind");
        break;
      case 17:
        expiresMs = reader.double();
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { kind, expiresMs };
}

export interface TraceCheck {
  readonly state: string;
  readonly lines: number;
  readonly behindMs: number;
  readonly detail: string;
  readonly nodes: readonly CheckedTrace[];
  readonly hasGaps: boolean;
  readonly without: readonly string[];
  readonly violation: ViolatingLine | null;
  readonly evidence: string;
  readonly skipped: readonly SkippedLines[];
  readonly resuming: readonly string[];
}

export function writeTraceCheck(writer: Writer, message: Init<TraceCheck>): void {
  if (message.state) writer.string(10, message.state);
  if (message.lines) writer.uint(16, message.lines);
  if (message.behindMs) writer.uint(24, message.behindMs);
  if (message.detail) writer.string(34, message.detail);
  for (const item of message.nodes ?? []) writer.nested(42, writeCheckedTrace, item);
  if (message.hasGaps) writer.bool(48, message.hasGaps);
  for (const item of message.without ?? []) writer.string(58, item);
  if (message.violation !== undefined && message.violation !== null) writer.nested(66, writeViolatingLine, message.violation);
  if (message.evidence) writer.string(74, message.evidence);
  for (const item of message.skipped ?? []) writer.nested(82, writeSkippedLines, item);
  for (const item of message.resuming ?? []) writer.string(90, item);
}

export function readTraceCheck(reader: Reader, end: number): TraceCheck {
  let state: string = "";
  let lines: number = 0;
  let behindMs: number = 0;
  let detail: string = "";
  let nodes: CheckedTrace[] | undefined;
  let hasGaps: boolean = false;
  let without: string[] | undefined;
  let violation: ViolatingLine | null = null;
  let evidence: string = "";
  let skipped: SkippedLines[] | undefined;
  let resuming: string[] | undefined;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        state = reader.string("state");
        break;
      case 16:
        lines = reader.uint();
        break;
      case 24:
        behindMs = reader.uint();
        break;
      case 34:
        detail = reader.string("detail");
        break;
      case 42:
        (nodes ??= []).push(reader.nested(readCheckedTrace));
        break;
      case 48:
        hasGaps = reader.bool();
        break;
      case 58:
        (without ??= []).push(reader.string("without"));
        break;
      case 66:
        violation = reader.nested(readViolatingLine);
        break;
      case 74:
        evidence = reader.string("evidence");
        break;
      case 82:
        (skipped ??= []).push(reader.nested(readSkippedLines));
        break;
      case 90:
        (resuming ??= []).push(reader.string("resuming"));
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { state, lines, behindMs, detail, nodes: nodes ?? none, hasGaps, without: without ?? none, violation, evidence, skipped: skipped ?? none, resuming: resuming ?? none };
}

export interface SkippedLines {
  readonly node: string;
  readonly firstSeq: number;
  readonly lastSeq: number;
  readonly count: number;
}

export function writeSkippedLines(writer: Writer, message: Init<SkippedLines>): void {
  if (message.node) writer.string(10, message.node);
  if (message.firstSeq) writer.uint(16, message.firstSeq);
  if (message.lastSeq) writer.uint(24, message.lastSeq);
  if (message.count) writer.uint(32, message.count);
}

export function readSkippedLines(reader: Reader, end: number): SkippedLines {
  let node: string = "";
  let firstSeq: number = 0;
  let lastSeq: number = 0;
  let count: number = 0;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        node = reader.string("node");
        break;
      case 16:
        firstSeq = reader.uint();
        break;
      case 24:
        lastSeq = reader.uint();
        break;
      case 32:
        count = reader.uint();
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { node, firstSeq, lastSeq, count };
}

export interface DriverStatus {
  readonly name: string;
  readonly available: boolean;
  readonly detail: string;
  readonly withoutKvm: WithoutKvm | null;
}

export function writeDriverStatus(writer: Writer, message: Init<DriverStatus>): void {
  if (message.name) writer.string(10, message.name);
  if (message.available) writer.bool(16, message.available);
  if (message.detail) writer.string(26, message.detail);
  if (message.withoutKvm !== undefined && message.withoutKvm !== null) writer.nested(34, writeWithoutKvm, message.withoutKvm);
}

export function readDriverStatus(reader: Reader, end: number): DriverStatus {
  let name: string = "";
  let available: boolean = false;
  let detail: string = "";
  let withoutKvm: WithoutKvm | null = null;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        name = reader.string("name");
        break;
      case 16:
        available = reader.bool();
        break;
      case 26:
        detail = reader.string("detail");
        break;
      case 34:
        withoutKvm = reader.nested(readWithoutKvm);
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { name, available, detail, withoutKvm };
}

export interface WithoutKvm {
  readonly code: string;
  readonly reason: string;
  readonly next: string;
}

export function writeWithoutKvm(writer: Writer, message: Init<WithoutKvm>): void {
  if (message.code) writer.string(10, message.code);
  if (message.reason) writer.string(18, message.reason);
  if (message.next) writer.string(26, message.next);
}

export function readWithoutKvm(reader: Reader, end: number): WithoutKvm {
  let code: string = "";
  let reason: string = "";
  let next: string = "";
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        code = reader.string("code");
        break;
      case 18:
        reason = reader.string("reason");
        break;
      case 26:
        next = reader.string("next");
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { code, reason, next };
}

export interface GroupStatus {
  readonly group: string;
  readonly role: string;
  readonly term: number;
  readonly leaderId: string;
  readonly leaderAddress: string;
  readonly lastLogIndex: number;
  readonly commitIndex: number;
  readonly appliedIndex: number;
  readonly digest: string;
  readonly members: readonly MemberStatus[];
  readonly configurationIndex: number;
  readonly firstLogIndex: number;
  readonly joint: boolean;
  readonly lagMs: number | null;
  readonly electionTimeoutMs: number;
  readonly preferredRegion: string;
  readonly id: string;
  readonly tree: TreeSize | null;
}

export function writeGroupStatus(writer: Writer, message: Init<GroupStatus>): void {
  if (message.group) writer.string(10, message.group);
  if (message.role) writer.string(18, message.role);
  if (message.term) writer.uint(24, message.term);
  if (message.leaderId) writer.string(34, message.leaderId);
  if (message.leaderAddress) writer.string(42, message.leaderAddress);
  if (message.lastLogIndex) writer.uint(48, message.lastLogIndex);
  if (message.commitIndex) writer.uint(56, message.commitIndex);
  if (message.appliedIndex) writer.uint(64, message.appliedIndex);
  if (message.digest) writer.string(74, message.digest);
  for (const item of message.members ?? []) writer.nested(82, writeMemberStatus, item);
  if (message.configurationIndex) writer.uint(88, message.configurationIndex);
  if (message.firstLogIndex) writer.uint(96, message.firstLogIndex);
  if (message.joint) writer.bool(104, message.joint);
  if (message.lagMs !== undefined && message.lagMs !== null) writer.uint(112, message.lagMs);
  if (message.electionTimeoutMs) writer.uint(120, message.electionTimeoutMs);
  if (message.preferredRegion) writer.string(130, message.preferredRegion);
  if (message.id) writer.string(138, message.id);
  if (message.tree !== undefined && message.tree !== null) writer.nested(146, writeTreeSize, message.tree);
}

export function readGroupStatus(reader: Reader, end: number): GroupStatus {
  let group: string = "";
  let role: string = "";
  let term: number = 0;
  let leaderId: string = "";
  let leaderAddress: string = "";
  let lastLogIndex: number = 0;
  let commitIndex: number = 0;
  let appliedIndex: number = 0;
  let digest: string = "";
  let members: MemberStatus[] | undefined;
  let configurationIndex: number = 0;
  let firstLogIndex: number = 0;
  let joint: boolean = false;
  let lagMs: number | null = null;
  let electionTimeoutMs: number = 0;
  let preferredRegion: string = "";
  let id: string = "";
  let tree: TreeSize | null = null;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        group = reader.string("group");
        break;
      case 18:
        role = reader.string("role");
        break;
      case 24:
        term = reader.uint();
        break;
      case 34:
        leaderId = reader.string("leader_id");
        break;
      case 42:
        leaderAddress = reader.string("leader_address");
        break;
      case 48:
        lastLogIndex = reader.uint();
        break;
      case 56:
        commitIndex = reader.uint();
        break;
      case 64:
        appliedIndex = reader.uint();
        break;
      case 74:
        digest = reader.string("digest");
        break;
      case 82:
        (members ??= []).push(reader.nested(readMemberStatus));
        break;
      case 88:
        configurationIndex = reader.uint();
        break;
      case 96:
        firstLogIndex = reader.uint();
        break;
      case 104:
        joint = reader.bool();
        break;
      case 112:
        lagMs = reader.uint();
        break;
      case 120:
        electionTimeoutMs = reader.uint();
        break;
      case 130:
        preferredRegion = reader.string("preferred_region");
        break;
      case 138:
        id = reader.string("id");
        break;
      case 146:
        tree = reader.nested(readTreeSize);
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { group, role, term, leaderId, leaderAddress, lastLogIndex, commitIndex, appliedIndex, digest, members: members ?? none, configurationIndex, firstLogIndex, joint, lagMs, electionTimeoutMs, preferredRegion, id, tree };
}

export interface MemberStatus {
  readonly id: string;
  readonly name: string;
  readonly address: string;
  readonly role: string;
  readonly matchIndex: number | null;
  readonly heardMs: number | null;
  readonly preferred: boolean;
  readonly program: ProgramLevels | null;
  readonly lostMs: number | null;
  readonly region: string;
  readonly roundTripMs: number;
}

export function writeMemberStatus(writer: Writer, message: Init<MemberStatus>): void {
  if (message.id) writer.string(10, message.id);
  if (message.name) writer.string(18, message.name);
  if (message.address) writer.string(26, message.address);
  if (message.role) writer.string(34, message.role);
  if (message.matchIndex !== undefined && message.matchIndex !== null) writer.uint(40, message.matchIndex);
  if (message.heardMs !== undefined && message.heardMs !== null) writer.uint(48, message.heardMs);
  if (message.preferred) writer.bool(56, message.preferred);
  if (message.program !== undefined && message.program !== null) writer.nested(66, writeProgramLevels, message.program);
  if (message.lostMs !== undefined && message.lostMs !== null) writer.uint(72, message.lostMs);
  if (message.region) writer.string(82, message.region);
  if (message.roundTripMs) writer.uint(88, message.roundTripMs);
}

export function readMemberStatus(reader: Reader, end: number): MemberStatus {
  let id: string = "";
  let name: string = "";
  let address: string = "";
  let role: string = "";
  let matchIndex: number | null = null;
  let heardMs: number | null = null;
  let preferred: boolean = false;
  let program: ProgramLevels | null = null;
  let lostMs: number | null = null;
  let region: string = "";
  let roundTripMs: number = 0;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        id = reader.string("id");
        break;
      case 18:
        name = reader.string("name");
        break;
      case 26:
        address = reader.string("address");
        break;
      case 34:
        role = reader.string("role");
        break;
      case 40:
        matchIndex = reader.uint();
        break;
      case 48:
        heardMs = reader.uint();
        break;
      case 56:
        preferred = reader.bool();
        break;
      case 66:
        program = reader.nested(readProgramLevels);
        break;
      case 72:
        lostMs = reader.uint();
        break;
      case 82:
        region = reader.string("region");
        break;
      case 88:
        roundTripMs = reader.uint();
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { id, name, address, role, matchIndex, heardMs, preferred, program, lostMs, region, roundTripMs };
}

export type GetFailoverRequest = Readonly<Record<string, never>>;

export function writeGetFailoverRequest(_writer: Writer, _message: Init<GetFailoverRequest>): void {
}

export function readGetFailoverRequest(reader: Reader, end: number): GetFailoverRequest {
  while (reader.at < end) {
    reader.unknown(reader.uint());
  }
  reader.ended(end);
  return {};
}

export interface SetFailoverRequest {
  readonly request: RequestId | null;
  readonly afterMs: number;
}

export function writeSetFailoverRequest(writer: Writer, message: Init<SetFailoverRequest>): void {
  if (message.request !== undefined && message.request !== null) writer.nested(10, writeRequestId, message.request);
  if (message.afterMs) writer.uint(16, message.afterMs);
}

export function readSetFailoverRequest(reader: Reader, end: number): SetFailoverRequest {
  let request: RequestId | null = null;
  let afterMs: number = 0;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        request = reader.nested(readRequestId);
        break;
      case 16:
        afterMs = reader.uint();
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { request, afterMs };
}

export interface FailoverTimes {
  readonly afterMs: number;
  readonly leaseMs: number;
  readonly killBudgetMs: number;
  readonly workers: readonly WorkerLeaseView[];
}

export function writeFailoverTimes(writer: Writer, message: Init<FailoverTimes>): void {
  if (message.afterMs) writer.uint(8, message.afterMs);
  if (message.leaseMs) writer.uint(16, message.leaseMs);
  if (message.killBudgetMs) writer.uint(24, message.killBudgetMs);
  for (const item of message.workers ?? []) writer.nested(34, writeWorkerLeaseView, item);
}

export function readFailoverTimes(reader: Reader, end: number): FailoverTimes {
  let afterMs: number = 0;
  let leaseMs: number = 0;
  let killBudgetMs: number = 0;
  let workers: WorkerLeaseView[] | undefined;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 8:
        afterMs = reader.uint();
        break;
      case 16:
        leaseMs = reader.uint();
        break;
      case 24:
        killBudgetMs = reader.uint();
        break;
      case 34:
        (workers ??= []).push(reader.nested(readWorkerLeaseView));
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { afterMs, leaseMs, killBudgetMs, workers: workers ?? none };
}

export interface WorkerLeaseView {
  readonly name: string;
  readonly leaseMs: number;
  readonly killBudgetMs: number;
  readonly isSettled: boolean;
}

export function writeWorkerLeaseView(writer: Writer, message: Init<WorkerLeaseView>): void {
  if (message.name) writer.string(10, message.name);
  if (message.leaseMs) writer.uint(16, message.leaseMs);
  if (message.killBudgetMs) writer.uint(24, message.killBudgetMs);
  if (message.isSettled) writer.bool(32, message.isSettled);
}

export function readWorkerLeaseView(reader: Reader, end: number): WorkerLeaseView {
  let name: string = "";
  let leaseMs: number = 0;
  let killBudgetMs: number = 0;
  let isSettled: boolean = false;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        name = reader.string("name");
        break;
      case 16:
        leaseMs = reader.uint();
        break;
      case 24:
        killBudgetMs = reader.uint();
        break;
      case 32:
        isSettled = reader.bool();
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { name, leaseMs, killBudgetMs, isSettled };
}

export interface StopNodeRequest {
  readonly announced: boolean;
  readonly forRestart: boolean;
}

export function writeStopNodeRequest(writer: Writer, message: Init<StopNodeRequest>): void {
  if (message.announced) writer.bool(8, message.announced);
  if (message.forRestart) writer.bool(16, message.forRestart);
}

export function readStopNodeRequest(reader: Reader, end: number): StopNodeRequest {
  let announced: boolean = false;
  let forRestart: boolean = false;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 8:
        announced = reader.bool();
        break;
      case 16:
        forRestart = reader.bool();
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { announced, forRestart };
}

export interface StopNodeResponse {
  readonly leaseMs: number | null;
  readonly bound: readonly string[];
}

export function writeStopNodeResponse(writer: Writer, message: Init<StopNodeResponse>): void {
  if (message.leaseMs !== undefined && message.leaseMs !== null) writer.uint(8, message.leaseMs);
  for (const item of message.bound ?? []) writer.string(18, item);
}

export function readStopNodeResponse(reader: Reader, end: number): StopNodeResponse {
  let leaseMs: number | null = null;
  let bound: string[] | undefined;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 8:
        leaseMs = reader.uint();
        break;
      case 18:
        (bound ??= []).push(reader.string("bound"));
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { leaseMs, bound: bound ?? none };
}

export interface AnnounceStopRequest {
  readonly withdraw: boolean;
}

export function writeAnnounceStopRequest(writer: Writer, message: Init<AnnounceStopRequest>): void {
  if (message.withdraw) writer.bool(8, message.withdraw);
}

export function readAnnounceStopRequest(reader: Reader, end: number): AnnounceStopRequest {
  let withdraw: boolean = false;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 8:
        withdraw = reader.bool();
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { withdraw };
}

export type AnnounceStopResponse = Readonly<Record<string, never>>;

export function writeAnnounceStopResponse(_writer: Writer, _message: Init<AnnounceStopResponse>): void {
}

export function readAnnounceStopResponse(reader: Reader, end: number): AnnounceStopResponse {
  while (reader.at < end) {
    reader.unknown(reader.uint());
  }
  reader.ended(end);
  return {};
}

export type InitializeRequest = Readonly<Record<string, never>>;

export function writeInitializeRequest(_writer: Writer, _message: Init<InitializeRequest>): void {
}

export function readInitializeRequest(reader: Reader, end: number): InitializeRequest {
  while (reader.at < end) {
    reader.unknown(reader.uint());
  }
  reader.ended(end);
  return {};
}

export interface InitializeResponse {
  readonly clusterId: string;
  readonly nodeId: string;
}

export function writeInitializeResponse(writer: Writer, message: Init<InitializeResponse>): void {
  if (message.clusterId) writer.string(10, message.clusterId);
  if (message.nodeId) writer.string(18, message.nodeId);
}

export function readInitializeResponse(reader: Reader, end: number): InitializeResponse {
  let clusterId: string = "";
  let nodeId: string = "";
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        clusterId = reader.string("cluster_id");
        break;
      case 18:
        nodeId = reader.string("node_id");
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { clusterId, nodeId };
}

export interface CreateTokenRequest {
  readonly request: RequestId | null;
  readonly name: string;
  readonly ttlSeconds: number;
}

export function writeCreateTokenRequest(writer: Writer, message: Init<CreateTokenRequest>): void {
  if (message.request !== undefined && message.request !== null) writer.nested(10, writeRequestId, message.request);
  if (message.name) writer.string(18, message.name);
  if (message.ttlSeconds) writer.uint(24, message.ttlSeconds);
}

export function readCreateTokenRequest(reader: Reader, end: number): CreateTokenRequest {
  let request: RequestId | null = null;
  let name: string = "";
  let ttlSeconds: number = 0;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        request = reader.nested(readRequestId);
        break;
      case 18:
        name = reader.string("name");
        break;
      case 24:
        ttlSeconds = reader.uint();
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { request, name, ttlSeconds };
}

export interface CreateTokenResponse {
  readonly token: string;
  readonly expiresAtMs: number;
  readonly addresses: readonly string[];
}

export function writeCreateTokenResponse(writer: Writer, message: Init<CreateTokenResponse>): void {
  if (message.token) writer.string(10, message.token);
  if (message.expiresAtMs) writer.double(17, message.expiresAtMs);
  for (const item of message.addresses ?? []) writer.string(26, item);
}

export function readCreateTokenResponse(reader: Reader, end: number): CreateTokenResponse {
  let token: string = "";
  let expiresAtMs: number = 0;
  let addresses: string[] | undefined;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        token = reader.string("token");
        break;
      case 17:
        expiresAtMs = reader.double();
        break;
      case 26:
        (addresses ??= []).push(reader.string("addresses"));
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { token, expiresAtMs, addresses: addresses ?? none };
}

export interface JoinClusterRequest {
  readonly seedAddress: string;
  readonly token: string;
  readonly standby: boolean;
  readonly keepDisks: boolean;
}

export function writeJoinClusterRequest(writer: Writer, message: Init<JoinClusterRequest>): void {
  if (message.seedAddress) writer.string(10, message.seedAddress);
  if (message.token) writer.string(18, message.token);
  if (message.standby) writer.bool(24, message.standby);
  if (message.keepDisks) writer.bool(32, message.keepDisks);
}

export function readJoinClusterRequest(reader: Reader, end: number): JoinClusterRequest {
  let seedAddress: string = "";
  let token: string = "";
  let standby: boolean = false;
  let keepDisks: boolean = false;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        seedAddress = reader.string("seed_address");
        break;
      case 18:
        token = reader.string("token");
        break;
      case 24:
        standby = reader.bool();
        break;
      case 32:
        keepDisks = reader.bool();
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { seedAddress, token, standby, keepDisks };
}

export interface JoinClusterResponse {
  readonly clusterId: string;
  readonly nodeId: string;
  readonly seedName: string;
  readonly seedAheadMs: number;
  readonly isSpare: boolean;
  readonly restarts: boolean;
}

export function writeJoinClusterResponse(writer: Writer, message: Init<JoinClusterResponse>): void {
  if (message.clusterId) writer.string(10, message.clusterId);
  if (message.nodeId) writer.string(18, message.nodeId);
  if (message.seedName) writer.string(26, message.seedName);
  if (message.seedAheadMs) writer.double(33, message.seedAheadMs);
  if (message.isSpare) writer.bool(40, message.isSpare);
  if (message.restarts) writer.bool(48, message.restarts);
}

export function readJoinClusterResponse(reader: Reader, end: number): JoinClusterResponse {
  let clusterId: string = "";
  let nodeId: string = "";
  let seedName: string = "";
  let seedAheadMs: number = 0;
  let isSpare: boolean = false;
  let restarts: boolean = false;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        clusterId = reader.string("cluster_id");
        break;
      case 18:
        nodeId = reader.string("node_id");
        break;
      case 26:
        seedName = reader.string("seed_name");
        break;
      case 33:
        seedAheadMs = reader.double();
        break;
      case 40:
        isSpare = reader.bool();
        break;
      case 48:
        restarts = reader.bool();
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { clusterId, nodeId, seedName, seedAheadMs, isSpare, restarts };
}

export interface AddMemberRequest {
  readonly nodeId: string;
  readonly name: string;
  readonly address: string;
  readonly token: string;
  readonly standby: boolean;
  readonly program: ProgramLevels | null;
}

export function writeAddMemberRequest(writer: Writer, message: Init<AddMemberRequest>): void {
  if (message.nodeId) writer.string(10, message.nodeId);
  if (message.name) writer.string(18, message.name);
  if (message.address) writer.string(26, message.address);
  if (message.token) writer.string(34, message.token);
  if (message.standby) writer.bool(40, message.standby);
  if (message.program !== undefined && message.program !== null) writer.nested(50, writeProgramLevels, message.program);
}

export function readAddMemberRequest(reader: Reader, end: number): AddMemberRequest {
  let nodeId: string = "";
  let name: string = "";
  let address: string = "";
  let token: string = "";
  let standby: boolean = false;
  let program: ProgramLevels | null = null;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        nodeId = reader.string("node_id");
        break;
      case 18:
        name = reader.string("name");
        break;
      case 26:
        address = reader.string("address");
        break;
      case 34:
        token = reader.string("token");
        break;
      case 40:
        standby = reader.bool();
        break;
      case 50:
        program = reader.nested(readProgramLevels);
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { nodeId, name, address, token, standby, program };
}

export interface AddMemberResponse {
  readonly clusterId: string;
  readonly stage: string;
  readonly configuration: Buffer;
  readonly epoch: number;
  readonly program: ProgramLevels | null;
  readonly authorities: readonly Buffer[];
  readonly hasEnoughVoters: boolean;
}

export function writeAddMemberResponse(writer: Writer, message: Init<AddMemberResponse>): void {
  if (message.clusterId) writer.string(10, message.clusterId);
  if (message.stage) writer.string(18, message.stage);
  if (message.configuration !== undefined && message.configuration.length > 0) writer.bytes(26, message.configuration);
  if (message.epoch) writer.uint(32, message.epoch);
  if (message.program !== undefined && message.program !== null) writer.nested(42, writeProgramLevels, message.program);
  for (const item of message.authorities ?? []) writer.bytes(50, item);
  if (message.hasEnoughVoters) writer.bool(56, message.hasEnoughVoters);
}

export function readAddMemberResponse(reader: Reader, end: number): AddMemberResponse {
  let clusterId: string = "";
  let stage: string = "";
  let configuration: Buffer = noBytes;
  let epoch: number = 0;
  let program: ProgramLevels | null = null;
  let authorities: Buffer[] | undefined;
  let hasEnoughVoters: boolean = false;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        clusterId = reader.string("cluster_id");
        break;
      case 18:
        stage = reader.string("stage");
        break;
      case 26:
        configuration = reader.bytes();
        break;
      case 32:
        epoch = reader.uint();
        break;
      case 42:
        program = reader.nested(readProgramLevels);
        break;
      case 50:
        (authorities ??= []).push(reader.bytes());
        break;
      case 56:
        hasEnoughVoters = reader.bool();
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { clusterId, stage, configuration, epoch, program, authorities: authorities ?? none, hasEnoughVoters };
}

export interface RemoveMemberRequest {
  readonly node: string;
  readonly keepDisks: boolean;
}

export function writeRemoveMemberRequest(writer: Writer, message: Init<RemoveMemberRequest>): void {
  if (message.node) writer.string(10, message.node);
  if (message.keepDisks) writer.bool(16, message.keepDisks);
}

export function readRemoveMemberRequest(reader: Reader, end: number): RemoveMemberRequest {
  let node: string = "";
  let keepDisks: boolean = false;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        node = reader.string("node");
        break;
      case 16:
        keepDisks = reader.bool();
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { node, keepDisks };
}

export interface RemoveMemberResponse {
  readonly nodeId: string;
  readonly configurationIndex: number;
}

export function writeRemoveMemberResponse(writer: Writer, message: Init<RemoveMemberResponse>): void {
  if (message.nodeId) writer.string(10, message.nodeId);
  if (message.configurationIndex) writer.uint(16, message.configurationIndex);
}

export function readRemoveMemberResponse(reader: Reader, end: number): RemoveMemberResponse {
  let nodeId: string = "";
  let configurationIndex: number = 0;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        nodeId = reader.string("node_id");
        break;
      case 16:
        configurationIndex = reader.uint();
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { nodeId, configurationIndex };
}

export interface ReplaceMembersRequest {
  readonly leaving: readonly string[];
  readonly entering: readonly string[];
}

export function writeReplaceMembersRequest(writer: Writer, message: Init<ReplaceMembersRequest>): void {
  for (const item of message.leaving ?? []) writer.string(10, item);
  for (const item of message.entering ?? []) writer.string(18, item);
}

export function readReplaceMembersRequest(reader: Reader, end: number): ReplaceMembersRequest {
  let leaving: string[] | undefined;
  let entering: string[] | undefined;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        (leaving ??= []).push(reader.string("leaving"));
        break;
      case 18:
        (entering ??= []).push(reader.string("entering"));
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { leaving: leaving ?? none, entering: entering ?? none };
}

export interface ReplaceMembersResponse {
  readonly configurationIndex: number;
  readonly complete: boolean;
}

export function writeReplaceMembersResponse(writer: Writer, message: Init<ReplaceMembersResponse>): void {
  if (message.configurationIndex) writer.uint(8, message.configurationIndex);
  if (message.complete) writer.bool(16, message.complete);
}

export function readReplaceMembersResponse(reader: Reader, end: number): ReplaceMembersResponse {
  let configurationIndex: number = 0;
  let complete: boolean = false;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 8:
        configurationIndex = reader.uint();
        break;
      case 16:
        complete = reader.bool();
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { configurationIndex, complete };
}

export interface PromoteMemberRequest {
  readonly node: string;
}

export function writePromoteMemberRequest(writer: Writer, message: Init<PromoteMemberRequest>): void {
  if (message.node) writer.string(10, message.node);
}

export function readPromoteMemberRequest(reader: Reader, end: number): PromoteMemberRequest {
  let node: string = "";
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        node = reader.string("node");
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { node };
}

export interface PromoteMemberResponse {
  readonly nodeId: string;
  readonly configurationIndex: number;
}

export function writePromoteMemberResponse(writer: Writer, message: Init<PromoteMemberResponse>): void {
  if (message.nodeId) writer.string(10, message.nodeId);
  if (message.configurationIndex) writer.uint(16, message.configurationIndex);
}

export function readPromoteMemberResponse(reader: Reader, end: number): PromoteMemberResponse {
  let nodeId: string = "";
  let configurationIndex: number = 0;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        nodeId = reader.string("node_id");
        break;
      case 16:
        configurationIndex = reader.uint();
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { nodeId, configurationIndex };
}

export interface ReaddressRequest {
  readonly addresses: readonly MemberAddress[];
}

export function writeReaddressRequest(writer: Writer, message: Init<ReaddressRequest>): void {
  for (const item of message.addresses ?? []) writer.nested(10, writeMemberAddress, item);
}

export function readReaddressRequest(reader: Reader, end: number): ReaddressRequest {
  let addresses: MemberAddress[] | undefined;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        (addresses ??= []).push(reader.nested(readMemberAddress));
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { addresses: addresses ?? none };
}

export interface MemberAddress {
  readonly node: string;
  readonly address: string;
}

export function writeMemberAddress(writer: Writer, message: Init<MemberAddress>): void {
  if (message.node) writer.string(10, message.node);
  if (message.address) writer.string(18, message.address);
}

export function readMemberAddress(reader: Reader, end: number): MemberAddress {
  let node: string = "";
  let address: string = "";
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        node = reader.string("node");
        break;
      case 18:
        address = reader.string("address");
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { node, address };
}

export interface ReaddressResponse {
  readonly changed: readonly ChangedAddress[];
  readonly configurationIndex: number;
}

export function writeReaddressResponse(writer: Writer, message: Init<ReaddressResponse>): void {
  for (const item of message.changed ?? []) writer.nested(10, writeChangedAddress, item);
  if (message.configurationIndex) writer.uint(16, message.configurationIndex);
}

export function readReaddressResponse(reader: Reader, end: number): ReaddressResponse {
  let changed: ChangedAddress[] | undefined;
  let configurationIndex: number = 0;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        (changed ??= []).push(reader.nested(readChangedAddress));
        break;
      case 16:
        configurationIndex = reader.uint();
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { changed: changed ?? none, configurationIndex };
}

export interface ChangedAddress {
  readonly nodeId: string;
  readonly name: string;
  readonly formerAddress: string;
  readonly address: string;
}

export function writeChangedAddress(writer: Writer, message: Init<ChangedAddress>): void {
  if (message.nodeId) writer.string(10, message.nodeId);
  if (message.name) writer.string(18, message.name);
  if (message.formerAddress) writer.string(26, message.formerAddress);
  if (message.address) writer.string(34, message.address);
}

export function readChangedAddress(reader: Reader, end: number): ChangedAddress {
  let nodeId: string = "";
  let name: string = "";
  let formerAddress: string = "";
  let address: string = "";
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        nodeId = reader.string("node_id");
        break;
      case 18:
        name = reader.string("name");
        break;
      case 26:
        formerAddress = reader.string("former_address");
        break;
      case 34:
        address = reader.string("address");
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { nodeId, name, formerAddress, address };
}

export interface PreferLeaderRequest {
  readonly node: string;
  readonly region: string;
  readonly group: string;
}

export function writePreferLeaderRequest(writer: Writer, message: Init<PreferLeaderRequest>): void {
  if (message.node) writer.string(10, message.node);
  if (message.region) writer.string(18, message.region);
  if (message.group) writer.string(26, message.group);
}

export function readPreferLeaderRequest(reader: Reader, end: number): PreferLeaderRequest {
  let node: string = "";
  let region: string = "";
  let group: string = "";
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        node = reader.string("node");
        break;
      case 18:
        region = reader.string("region");
        break;
      case 26:
        group = reader.string("group");
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { node, region, group };
}

export interface PreferLeaderResponse {
  readonly nodeId: string;
  readonly configurationIndex: number;
  readonly region: string;
}

export function writePreferLeaderResponse(writer: Writer, message: Init<PreferLeaderResponse>): void {
  if (message.nodeId) writer.string(10, message.nodeId);
  if (message.configurationIndex) writer.uint(16, message.configurationIndex);
  if (message.region) writer.string(26, message.region);
}

export function readPreferLeaderResponse(reader: Reader, end: number): PreferLeaderResponse {
  let nodeId: string = "";
  let configurationIndex: number = 0;
  let region: string = "";
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        nodeId = reader.string("node_id");
        break;
      case 16:
        configurationIndex = reader.uint();
        break;
      case 26:
        region = reader.string("region");
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { nodeId, configurationIndex, region };
}

export interface SetTreeLimitRequest {
  readonly request: RequestId | null;
  readonly limitMib: number;
}

export function writeSetTreeLimitRequest(writer: Writer, message: Init<SetTreeLimitRequest>): void {
  if (message.request !== undefined && message.request !== null) writer.nested(10, writeRequestId, message.request);
  if (message.limitMib) writer.uint(16, message.limitMib);
}

export function readSetTreeLimitRequest(reader: Reader, end: number): SetTreeLimitRequest {
  let request: RequestId | null = null;
  let limitMib: number = 0;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        request = reader.nested(readRequestId);
        break;
      case 16:
        limitMib = reader.uint();
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { request, limitMib };
}

export interface SetTreeLimitResponse {
  readonly tree: TreeSize | null;
}

export function writeSetTreeLimitResponse(writer: Writer, message: Init<SetTreeLimitResponse>): void {
  if (message.tree !== undefined && message.tree !== null) writer.nested(10, writeTreeSize, message.tree);
}

export function readSetTreeLimitResponse(reader: Reader, end: number): SetTreeLimitResponse {
  let tree: TreeSize | null = null;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        tree = reader.nested(readTreeSize);
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { tree };
}

export interface SetShardsRequest {
  readonly request: RequestId | null;
  readonly count: number;
  readonly depth: number | null;
  readonly voters: number | null;
}

export function writeSetShardsRequest(writer: Writer, message: Init<SetShardsRequest>): void {
  if (message.request !== undefined && message.request !== null) writer.nested(10, writeRequestId, message.request);
  if (message.count) writer.uint(16, message.count);
  if (message.depth !== undefined && message.depth !== null) writer.uint(24, message.depth);
  if (message.voters !== undefined && message.voters !== null) writer.uint(32, message.voters);
}

export function readSetShardsRequest(reader: Reader, end: number): SetShardsRequest {
  let request: RequestId | null = null;
  let count: number = 0;
  let depth: number | null = null;
  let voters: number | null = null;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        request = reader.nested(readRequestId);
        break;
      case 16:
        count = reader.uint();
        break;
      case 24:
        depth = reader.uint();
        break;
      case 32:
        voters = reader.uint();
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { request, count, depth, voters };
}

export interface SetShardsResponse {
  readonly sharding: Sharding | null;
}

export function writeSetShardsResponse(writer: Writer, message: Init<SetShardsResponse>): void {
  if (message.sharding !== undefined && message.sharding !== null) writer.nested(10, writeSharding, message.sharding);
}

export function readSetShardsResponse(reader: Reader, end: number): SetShardsResponse {
  let sharding: Sharding | null = null;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        sharding = reader.nested(readSharding);
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { sharding };
}

export interface Sharding {
  readonly count: number;
  readonly depth: number;
  readonly voters: number;
  readonly shards: readonly ShardStatus[];
}

export function writeSharding(writer: Writer, message: Init<Sharding>): void {
  if (message.count) writer.uint(8, message.count);
  if (message.depth) writer.uint(16, message.depth);
  if (message.voters) writer.uint(24, message.voters);
  for (const item of message.shards ?? []) writer.nested(34, writeShardStatus, item);
}

export function readSharding(reader: Reader, end: number): Sharding {
  let count: number = 0;
  let depth: number = 0;
  let voters: number = 0;
  let shards: ShardStatus[] | undefined;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 8:
        count = reader.uint();
        break;
      case 16:
        depth = reader.uint();
        break;
      case 24:
        voters = reader.uint();
        break;
      case 34:
        (shards ??= []).push(reader.nested(readShardStatus));
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { count, depth, voters, shards: shards ?? none };
}

export interface ShardStatus {
  readonly group: string;
  readonly id: string;
  readonly state: string;
  readonly founderId: string;
  readonly voterIds: readonly string[];
  readonly learnerIds: readonly string[];
  readonly leavingIds: readonly string[];
  readonly preferredId: string;
}

export function writeShardStatus(writer: Writer, message: Init<ShardStatus>): void {
  if (message.group) writer.string(10, message.group);
  if (message.id) writer.string(18, message.id);
  if (message.state) writer.string(26, message.state);
  if (message.founderId) writer.string(34, message.founderId);
  for (const item of message.voterIds ?? []) writer.string(42, item);
  for (const item of message.learnerIds ?? []) writer.string(50, item);
  for (const item of message.leavingIds ?? []) writer.string(58, item);
  if (message.preferredId) writer.string(66, message.preferredId);
}

export function readShardStatus(reader: Reader, end: number): ShardStatus {
  let group: string = "";
  let id: string = "";
  let state: string = "";
  let founderId: string = "";
  let voterIds: string[] | undefined;
  let learnerIds: string[] | undefined;
  let leavingIds: string[] | undefined;
  let preferredId: string = "";
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        group = reader.string("group");
        break;
      case 18:
        id = reader.string("id");
        break;
      case 26:
        state = reader.string("state");
        break;
      case 34:
        founderId = reader.string("founder_id");
        break;
      case 42:
        (voterIds ??= []).push(reader.string("voter_ids"));
        break;
      case 50:
        (learnerIds ??= []).push(reader.string("learner_ids"));
        break;
      case 58:
        (leavingIds ??= []).push(reader.string("leaving_ids"));
        break;
      case 66:
        preferredId = reader.string("preferred_id");
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { group, id, state, founderId, voterIds: voterIds ?? none, learnerIds: learnerIds ?? none, leavingIds: leavingIds ?? none, preferredId };
}

export interface RecoverShardRequest {
  readonly request: RequestId | null;
  readonly group: string;
  readonly empty: boolean;
  readonly dryRun: boolean;
}

export function writeRecoverShardRequest(writer: Writer, message: Init<RecoverShardRequest>): void {
  if (message.request !== undefined && message.request !== null) writer.nested(10, writeRequestId, message.request);
  if (message.group) writer.string(18, message.group);
  if (message.empty) writer.bool(24, message.empty);
  if (message.dryRun) writer.bool(32, message.dryRun);
}

export function readRecoverShardRequest(reader: Reader, end: number): RecoverShardRequest {
  let request: RequestId | null = null;
  let group: string = "";
  let empty: boolean = false;
  let dryRun: boolean = false;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        request = reader.nested(readRequestId);
        break;
      case 18:
        group = reader.string("group");
        break;
      case 24:
        empty = reader.bool();
        break;
      case 32:
        dryRun = reader.bool();
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { request, group, empty, dryRun };
}

export interface RecoverShardResponse {
  readonly founderId: string;
  readonly survivors: readonly ShardSurvivor[];
}

export function writeRecoverShardResponse(writer: Writer, message: Init<RecoverShardResponse>): void {
  if (message.founderId) writer.string(10, message.founderId);
  for (const item of message.survivors ?? []) writer.nested(18, writeShardSurvivor, item);
}

export function readRecoverShardResponse(reader: Reader, end: number): RecoverShardResponse {
  let founderId: string = "";
  let survivors: ShardSurvivor[] | undefined;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        founderId = reader.string("founder_id");
        break;
      case 18:
        (survivors ??= []).push(reader.nested(readShardSurvivor));
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { founderId, survivors: survivors ?? none };
}

export interface ShardSurvivor {
  readonly nodeId: string;
  readonly name: string;
  readonly lastTerm: number;
  readonly lastIndex: number;
}

export function writeShardSurvivor(writer: Writer, message: Init<ShardSurvivor>): void {
  if (message.nodeId) writer.string(10, message.nodeId);
  if (message.name) writer.string(18, message.name);
  if (message.lastTerm) writer.uint(24, message.lastTerm);
  if (message.lastIndex) writer.uint(32, message.lastIndex);
}

export function readShardSurvivor(reader: Reader, end: number): ShardSurvivor {
  let nodeId: string = "";
  let name: string = "";
  let lastTerm: number = 0;
  let lastIndex: number = 0;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        nodeId = reader.string("node_id");
        break;
      case 18:
        name = reader.string("name");
        break;
      case 24:
        lastTerm = reader.uint();
        break;
      case 32:
        lastIndex = reader.uint();
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { nodeId, name, lastTerm, lastIndex };
}

export interface TreeSize {
  readonly keys: number;
  readonly bytes: number;
  readonly limitBytes: number;
}

export function writeTreeSize(writer: Writer, message: Init<TreeSize>): void {
  if (message.keys) writer.uint(8, message.keys);
  if (message.bytes) writer.uint(16, message.bytes);
  if (message.limitBytes) writer.uint(24, message.limitBytes);
}

export function readTreeSize(reader: Reader, end: number): TreeSize {
  let keys: number = 0;
  let bytes: number = 0;
  let limitBytes: number = 0;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 8:
        keys = reader.uint();
        break;
      case 16:
        bytes = reader.uint();
        break;
      case 24:
        limitBytes = reader.uint();
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { keys, bytes, limitBytes };
}

export interface SetVotersRequest {
  readonly request: RequestId | null;
  readonly count: number;
  readonly hold: boolean;
}

export function writeSetVotersRequest(writer: Writer, message: Init<SetVotersRequest>): void {
  if (message.request !== undefined && message.request !== null) writer.nested(10, writeRequestId, message.request);
  if (message.count) writer.uint(16, message.count);
  if (message.hold) writer.bool(24, message.hold);
}

export function readSetVotersRequest(reader: Reader, end: number): SetVotersRequest {
  let request: RequestId | null = null;
  let count: number = 0;
  let hold: boolean = false;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        request = reader.nested(readRequestId);
        break;
      case 16:
        count = reader.uint();
        break;
      case 24:
        hold = reader.bool();
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { request, count, hold };
}

export interface SetVotersResponse {
  readonly count: number;
}

export function writeSetVotersResponse(writer: Writer, message: Init<SetVotersResponse>): void {
  if (message.count) writer.uint(8, message.count);
}

export function readSetVotersResponse(reader: Reader, end: number): SetVotersResponse {
  let count: number = 0;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 8:
        count = reader.uint();
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { count };
}

export interface TransferLeadershipRequest {
  readonly node: string;
  readonly group: string;
}

export function writeTransferLeadershipRequest(writer: Writer, message: Init<TransferLeadershipRequest>): void {
  if (message.node) writer.string(10, message.node);
  if (message.group) writer.string(18, message.group);
}

export function readTransferLeadershipRequest(reader: Reader, end: number): TransferLeadershipRequest {
  let node: string = "";
  let group: string = "";
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        node = reader.string("node");
        break;
      case 18:
        group = reader.string("group");
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { node, group };
}

export interface TransferLeadershipResponse {
  readonly leaderId: string;
}

export function writeTransferLeadershipResponse(writer: Writer, message: Init<TransferLeadershipResponse>): void {
  if (message.leaderId) writer.string(10, message.leaderId);
}

export function readTransferLeadershipResponse(reader: Reader, end: number): TransferLeadershipResponse {
  let leaderId: string = "";
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        leaderId = reader.string("leader_id");
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { leaderId };
}

export type SecureRequest = Readonly<Record<string, never>>;

export function writeSecureRequest(_writer: Writer, _message: Init<SecureRequest>): void {
}

export function readSecureRequest(reader: Reader, end: number): SecureRequest {
  while (reader.at < end) {
    reader.unknown(reader.uint());
  }
  reader.ended(end);
  return {};
}

export interface SecureResponse {
  readonly without: readonly string[];
}

export function writeSecureResponse(writer: Writer, message: Init<SecureResponse>): void {
  for (const item of message.without ?? []) writer.string(10, item);
}

export function readSecureResponse(reader: Reader, end: number): SecureResponse {
  let without: string[] | undefined;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        (without ??= []).push(reader.string("without"));
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { without: without ?? none };
}

export interface RotateCaRequest {
  readonly finish: boolean;
}

export function writeRotateCaRequest(writer: Writer, message: Init<RotateCaRequest>): void {
  if (message.finish) writer.bool(8, message.finish);
}

export function readRotateCaRequest(reader: Reader, end: number): RotateCaRequest {
  let finish: boolean = false;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 8:
        finish = reader.bool();
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { finish };
}

export type RotateCaResponse = Readonly<Record<string, never>>;

export function writeRotateCaResponse(_writer: Writer, _message: Init<RotateCaResponse>): void {
}

export function readRotateCaResponse(reader: Reader, end: number): RotateCaResponse {
  while (reader.at < end) {
    reader.unknown(reader.uint());
  }
  reader.ended(end);
  return {};
}

export interface RaiseLevelRequest {
  readonly without: readonly string[];
  readonly hold: boolean;
}

export function writeRaiseLevelRequest(writer: Writer, message: Init<RaiseLevelRequest>): void {
  for (const item of message.without ?? []) writer.string(10, item);
  if (message.hold) writer.bool(16, message.hold);
}

export function readRaiseLevelRequest(reader: Reader, end: number): RaiseLevelRequest {
  let without: string[] | undefined;
  let hold: boolean = false;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        (without ??= []).push(reader.string("without"));
        break;
      case 16:
        hold = reader.bool();
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { without: without ?? none, hold };
}

export interface RaiseLevelResponse {
  readonly level: number;
}

export function writeRaiseLevelResponse(writer: Writer, message: Init<RaiseLevelResponse>): void {
  if (message.level) writer.uint(8, message.level);
}

export function readRaiseLevelResponse(reader: Reader, end: number): RaiseLevelResponse {
  let level: number = 0;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 8:
        level = reader.uint();
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { level };
}

export interface ClusterStatusRequest {
  readonly read: Read | null;
  readonly withCopies: boolean;
}

export function writeClusterStatusRequest(writer: Writer, message: Init<ClusterStatusRequest>): void {
  if (message.read !== undefined && message.read !== null) writer.nested(10, writeRead, message.read);
  if (message.withCopies) writer.bool(160, message.withCopies);
}

export function readClusterStatusRequest(reader: Reader, end: number): ClusterStatusRequest {
  let read: Read | null = null;
  let withCopies: boolean = false;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        read = reader.nested(readRead);
        break;
      case 160:
        withCopies = reader.bool();
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { read, withCopies };
}

export interface ClusterStatusResponse {
  readonly freshness: Freshness | null;
  readonly clusterId: string;
  readonly group: GroupStatus | null;
  readonly epoch: number;
  readonly level: number;
  readonly checkpoints: readonly TraceCheckpoint[];
  readonly wantedVoters: number;
  readonly votersHeld: boolean;
  readonly checkOn: boolean;
  readonly acknowledgements: readonly Acknowledgement[];
  readonly tree: TreeSize | null;
  readonly sharding: Sharding | null;
  readonly missingCopies: MissingCopies | null;
  readonly damagedDisks: DamagedDisks | null;
  readonly failingTargets: readonly NotifyTargetView[];
}

export function writeClusterStatusResponse(writer: Writer, message: Init<ClusterStatusResponse>): void {
  if (message.freshness !== undefined && message.freshness !== null) writer.nested(10, writeFreshness, message.freshness);
  if (message.clusterId) writer.string(18, message.clusterId);
  if (message.group !== undefined && message.group !== null) writer.nested(26, writeGroupStatus, message.group);
  if (message.epoch) writer.uint(32, message.epoch);
  if (message.level) writer.uint(40, message.level);
  for (const item of message.checkpoints ?? []) writer.nested(50, writeTraceCheckpoint, item);
  if (message.wantedVoters) writer.uint(56, message.wantedVoters);
  if (message.votersHeld) writer.bool(64, message.votersHeld);
  if (message.checkOn) writer.bool(72, message.checkOn);
  for (const item of message.acknowledgements ?? []) writer.nested(242, writeAcknowledgement, item);
  if (message.tree !== undefined && message.tree !== null) writer.nested(82, writeTreeSize, message.tree);
  if (message.sharding !== undefined && message.sharding !== null) writer.nested(90, writeSharding, message.sharding);
  if (message.missingCopies !== undefined && message.missingCopies !== null) writer.nested(162, writeMissingCopies, message.missingCopies);
  if (message.damagedDisks !== undefined && message.damagedDisks !== null) writer.nested(170, writeDamagedDisks, message.damagedDisks);
  for (const item of message.failingTargets ?? []) writer.nested(202, writeNotifyTargetView, item);
}

export function readClusterStatusResponse(reader: Reader, end: number): ClusterStatusResponse {
  let freshness: Freshness | null = null;
  let clusterId: string = "";
  let group: GroupStatus | null = null;
  let epoch: number = 0;
  let level: number = 0;
  let checkpoints: TraceCheckpoint[] | undefined;
  let wantedVoters: number = 0;
  let votersHeld: boolean = false;
  let checkOn: boolean = false;
  let acknowledgements: Acknowledgement[] | undefined;
  let tree: TreeSize | null = null;
  let sharding: Sharding | null = null;
  let missingCopies: MissingCopies | null = null;
  let damagedDisks: DamagedDisks | null = null;
  let failingTargets: NotifyTargetView[] | undefined;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        freshness = reader.nested(readFreshness);
        break;
      case 18:
        clusterId = reader.string("cluster_id");
        break;
      case 26:
        group = reader.nested(readGroupStatus);
        break;
      case 32:
        epoch = reader.uint();
        break;
      case 40:
        level = reader.uint();
        break;
      case 50:
        (checkpoints ??= []).push(reader.nested(readTraceCheckpoint));
        break;
      case 56:
        wantedVoters = reader.uint();
        break;
      case 64:
        votersHeld = reader.bool();
        break;
      case 72:
        checkOn = reader.bool();
        break;
      case 242:
        (acknowledgements ??= []).push(reader.nested(readAcknowledgement));
        break;
      case 82:
        tree = reader.nested(readTreeSize);
        break;
      case 90:
        sharding = reader.nested(readSharding);
        break;
      case 162:
        missingCopies = reader.nested(readMissingCopies);
        break;
      case 170:
        damagedDisks = reader.nested(readDamagedDisks);
        break;
      case 202:
        (failingTargets ??= []).push(reader.nested(readNotifyTargetView));
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { freshness, clusterId, group, epoch, level, checkpoints: checkpoints ?? none, wantedVoters, votersHeld, checkOn, acknowledgements: acknowledgements ?? none, tree, sharding, missingCopies, damagedDisks, failingTargets: failingTargets ?? none };
}

export interface SetNotifyTargetRequest {
  readonly request: RequestId | null;
  readonly name: string;
  readonly webhook: string;
  readonly mailTo: readonly string[];
  readonly mailFrom: string;
  readonly smtpServer: string;
  readonly smtpUser: string;
  readonly smtpPassword: string;
  readonly everyMs: number;
}

export function writeSetNotifyTargetRequest(writer: Writer, message: Init<SetNotifyTargetRequest>): void {
  if (message.request !== undefined && message.request !== null) writer.nested(10, writeRequestId, message.request);
  if (message.name) writer.string(18, message.name);
  if (message.webhook) writer.string(26, message.webhook);
  for (const item of message.mailTo ?? []) writer.string(34, item);
  if (message.mailFrom) writer.string(42, message.mailFrom);
  if (message.smtpServer) writer.string(50, message.smtpServer);
  if (message.smtpUser) writer.string(58, message.smtpUser);
  if (message.smtpPassword) writer.string(66, message.smtpPassword);
  if (message.everyMs) writer.uint(72, message.everyMs);
}

export function readSetNotifyTargetRequest(reader: Reader, end: number): SetNotifyTargetRequest {
  let request: RequestId | null = null;
  let name: string = "";
  let webhook: string = "";
  let mailTo: string[] | undefined;
  let mailFrom: string = "";
  let smtpServer: string = "";
  let smtpUser: string = "";
  let smtpPassword: string = "";
  let everyMs: number = 0;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        request = reader.nested(readRequestId);
        break;
      case 18:
        name = reader.string("name");
        break;
      case 26:
        webhook = reader.string("webhook");
        break;
      case 34:
        (mailTo ??= []).push(reader.string("mail_to"));
        break;
      case 42:
        mailFrom = reader.string("mail_from");
        break;
      case 50:
        smtpServer = reader.string("smtp_server");
        break;
      case 58:
        smtpUser = reader.string("smtp_user");
        break;
      case 66:
        smtpPassword = reader.string("smtp_password");
        break;
      case 72:
        everyMs = reader.uint();
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { request, name, webhook, mailTo: mailTo ?? none, mailFrom, smtpServer, smtpUser, smtpPassword, everyMs };
}

export interface NotifyTargetRequest {
  readonly request: RequestId | null;
  readonly name: string;
}

export function writeNotifyTargetRequest(writer: Writer, message: Init<NotifyTargetRequest>): void {
  if (message.request !== undefined && message.request !== null) writer.nested(10, writeRequestId, message.request);
  if (message.name) writer.string(18, message.name);
}

export function readNotifyTargetRequest(reader: Reader, end: number): NotifyTargetRequest {
  let request: RequestId | null = null;
  let name: string = "";
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        request = reader.nested(readRequestId);
        break;
      case 18:
        name = reader.string("name");
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { request, name };
}

export interface NotifyTargetResponse {
  readonly index: number;
  readonly changed: boolean;
}

export function writeNotifyTargetResponse(writer: Writer, message: Init<NotifyTargetResponse>): void {
  if (message.index) writer.uint(8, message.index);
  if (message.changed) writer.bool(16, message.changed);
}

export function readNotifyTargetResponse(reader: Reader, end: number): NotifyTargetResponse {
  let index: number = 0;
  let changed: boolean = false;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 8:
        index = reader.uint();
        break;
      case 16:
        changed = reader.bool();
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { index, changed };
}

export interface TestNotifyTargetResponse {
  readonly nodeName: string;
}

export function writeTestNotifyTargetResponse(writer: Writer, message: Init<TestNotifyTargetResponse>): void {
  if (message.nodeName) writer.string(10, message.nodeName);
}

export function readTestNotifyTargetResponse(reader: Reader, end: number): TestNotifyTargetResponse {
  let nodeName: string = "";
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        nodeName = reader.string("node_name");
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { nodeName };
}

export interface ListNotifyTargetsRequest {
  readonly read: Read | null;
}

export function writeListNotifyTargetsRequest(writer: Writer, message: Init<ListNotifyTargetsRequest>): void {
  if (message.read !== undefined && message.read !== null) writer.nested(10, writeRead, message.read);
}

export function readListNotifyTargetsRequest(reader: Reader, end: number): ListNotifyTargetsRequest {
  let read: Read | null = null;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        read = reader.nested(readRead);
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { read };
}

export interface ListNotifyTargetsResponse {
  readonly freshness: Freshness | null;
  readonly targets: readonly NotifyTargetView[];
  readonly incidents: readonly IncidentView[];
  readonly incidentCount: number;
}

export function writeListNotifyTargetsResponse(writer: Writer, message: Init<ListNotifyTargetsResponse>): void {
  if (message.freshness !== undefined && message.freshness !== null) writer.nested(10, writeFreshness, message.freshness);
  for (const item of message.targets ?? []) writer.nested(18, writeNotifyTargetView, item);
  for (const item of message.incidents ?? []) writer.nested(26, writeIncidentView, item);
  if (message.incidentCount) writer.uint(32, message.incidentCount);
}

export function readListNotifyTargetsResponse(reader: Reader, end: number): ListNotifyTargetsResponse {
  let freshness: Freshness | null = null;
  let targets: NotifyTargetView[] | undefined;
  let incidents: IncidentView[] | undefined;
  let incidentCount: number = 0;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        freshness = reader.nested(readFreshness);
        break;
      case 18:
        (targets ??= []).push(reader.nested(readNotifyTargetView));
        break;
      case 26:
        (incidents ??= []).push(reader.nested(readIncidentView));
        break;
      case 32:
        incidentCount = reader.uint();
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { freshness, targets: targets ?? none, incidents: incidents ?? none, incidentCount };
}

export interface NotifyTargetView {
  readonly name: string;
  readonly kind: string;
  readonly destination: string;
  readonly everyMs: number;
  readonly unsent: number;
  readonly failure: string;
}

export function writeNotifyTargetView(writer: Writer, message: Init<NotifyTargetView>): void {
  if (message.name) writer.string(10, message.name);
  if (message.kind) writer.string(18, message.kind);
  if (message.destination) writer.string(26, message.destination);
  if (message.everyMs) writer.uint(32, message.everyMs);
  if (message.unsent) writer.uint(40, message.unsent);
  if (message.failure) writer.string(50, message.failure);
}

export function readNotifyTargetView(reader: Reader, end: number): NotifyTargetView {
  let name: string = "";
  let kind: string = "";
  let destination: string = "";
  let everyMs: number = 0;
  let unsent: number = 0;
  let failure: string = "";
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        name = reader.string("name");
        break;
      case 18:
        kind = reader.string("kind");
        break;
      case 26:
        destination = reader.string("destination");
        break;
      case 32:
        everyMs = reader.uint();
        break;
      case 40:
        unsent = reader.uint();
        break;
      case 50:
        failure = reader.string("failure");
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { name, kind, destination, everyMs, unsent, failure };
}

export interface IncidentView {
  readonly id: string;
  readonly kind: string;
  readonly subject: string;
  readonly text: string;
  readonly time: string;
}

export function writeIncidentView(writer: Writer, message: Init<IncidentView>): void {
  if (message.id) writer.string(10, message.id);
  if (message.kind) writer.string(18, message.kind);
  if (message.subject) writer.string(26, message.subject);
  if (message.text) writer.string(34, message.text);
  if (message.time) writer.string(42, message.time);
}

export function readIncidentView(reader: Reader, end: number): IncidentView {
  let id: string = "";
  let kind: string = "";
  let subject: string = "";
  let text: string = "";
  let time: string = "";
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        id = reader.string("id");
        break;
      case 18:
        kind = reader.string("kind");
        break;
      case 26:
        subject = reader.string("subject");
        break;
      case 34:
        text = reader.string("text");
        break;
      case 42:
        time = reader.string("time");
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { id, kind, subject, text, time };
}

export interface DamagedDisks {
  readonly count: number;
  readonly first: readonly DiskDamage[];
}

export function writeDamagedDisks(writer: Writer, message: Init<DamagedDisks>): void {
  if (message.count) writer.uint(8, message.count);
  for (const item of message.first ?? []) writer.nested(18, writeDiskDamage, item);
}

export function readDamagedDisks(reader: Reader, end: number): DamagedDisks {
  let count: number = 0;
  let first: DiskDamage[] | undefined;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 8:
        count = reader.uint();
        break;
      case 18:
        (first ??= []).push(reader.nested(readDiskDamage));
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { count, first: first ?? none };
}

export interface DiskDamage {
  readonly vm: string;
  readonly worker: string;
  readonly kind: string;
  readonly detail: string;
  readonly timeMs: number;
}

export function writeDiskDamage(writer: Writer, message: Init<DiskDamage>): void {
  if (message.vm) writer.string(10, message.vm);
  if (message.worker) writer.string(18, message.worker);
  if (message.kind) writer.string(26, message.kind);
  if (message.detail) writer.string(34, message.detail);
  if (message.timeMs) writer.uint(40, message.timeMs);
}

export function readDiskDamage(reader: Reader, end: number): DiskDamage {
  let vm: string = "";
  let worker: string = "";
  let kind: string = "";
  let detail: string = "";
  let timeMs: number = 0;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        vm = reader.string("vm");
        break;
      case 18:
        worker = reader.string("worker");
        break;
      case 26:
        kind = reader.string("kind");
        break;
      case 34:
        detail = reader.string("detail");
        break;
      case 40:
        timeMs = reader.uint();
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { vm, worker, kind, detail, timeMs };
}

export interface DamageAcknowledged {
  readonly index: number;
  readonly damages: readonly DiskDamage[];
}

export function writeDamageAcknowledged(writer: Writer, message: Init<DamageAcknowledged>): void {
  if (message.index) writer.uint(8, message.index);
  for (const item of message.damages ?? []) writer.nested(18, writeDiskDamage, item);
}

export function readDamageAcknowledged(reader: Reader, end: number): DamageAcknowledged {
  let index: number = 0;
  let damages: DiskDamage[] | undefined;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 8:
        index = reader.uint();
        break;
      case 18:
        (damages ??= []).push(reader.nested(readDiskDamage));
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { index, damages: damages ?? none };
}

export interface MissingCopies {
  readonly count: number;
  readonly first: readonly MissingCopy[];
}

export function writeMissingCopies(writer: Writer, message: Init<MissingCopies>): void {
  if (message.count) writer.uint(8, message.count);
  for (const item of message.first ?? []) writer.nested(18, writeMissingCopy, item);
}

export function readMissingCopies(reader: Reader, end: number): MissingCopies {
  let count: number = 0;
  let first: MissingCopy[] | undefined;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 8:
        count = reader.uint();
        break;
      case 18:
        (first ??= []).push(reader.nested(readMissingCopy));
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { count, first: first ?? none };
}

export interface MissingCopy {
  readonly vm: string;
  readonly reason: string;
}

export function writeMissingCopy(writer: Writer, message: Init<MissingCopy>): void {
  if (message.vm) writer.string(10, message.vm);
  if (message.reason) writer.string(18, message.reason);
}

export function readMissingCopy(reader: Reader, end: number): MissingCopy {
  let vm: string = "";
  let reason: string = "";
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        vm = reader.string("vm");
        break;
      case 18:
        reason = reader.string("reason");
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { vm, reason };
}

export interface TraceRequest {
  readonly node: string;
  readonly afterSeq: number;
  readonly fromIndex: number;
  readonly file: string;
  readonly offset: number;
}

export function writeTraceRequest(writer: Writer, message: Init<TraceRequest>): void {
  if (message.node) writer.string(10, message.node);
  if (message.afterSeq) writer.uint(16, message.afterSeq);
  if (message.fromIndex) writer.uint(24, message.fromIndex);
  if (message.file) writer.string(50, message.file);
  if (message.offset) writer.uint(56, message.offset);
}

export function readTraceRequest(reader: Reader, end: number): TraceRequest {
  let node: string = "";
  let afterSeq: number = 0;
  let fromIndex: number = 0;
  let file: string = "";
  let offset: number = 0;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        node = reader.string("node");
        break;
      case 16:
        afterSeq = reader.uint();
        break;
      case 24:
        fromIndex = reader.uint();
        break;
      case 50:
        file = reader.string("file");
        break;
      case 56:
        offset = reader.uint();
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { node, afterSeq, fromIndex, file, offset };
}

export interface TracePart {
  readonly file: string;
  readonly data: Buffer;
  readonly removedSeq: number;
  readonly offset: number;
  readonly nextOffset: number;
  readonly continues: boolean;
}

export function writeTracePart(writer: Writer, message: Init<TracePart>): void {
  if (message.file) writer.string(10, message.file);
  if (message.data !== undefined && message.data.length > 0) writer.bytes(18, message.data);
  if (message.removedSeq) writer.uint(32, message.removedSeq);
  if (message.offset) writer.uint(40, message.offset);
  if (message.nextOffset) writer.uint(48, message.nextOffset);
  if (message.continues) writer.bool(56, message.continues);
}

export function readTracePart(reader: Reader, end: number): TracePart {
  let file: string = "";
  let data: Buffer = noBytes;
  let removedSeq: number = 0;
  let offset: number = 0;
  let nextOffset: number = 0;
  let continues: boolean = false;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        file = reader.string("file");
        break;
      case 18:
        data = reader.bytes();
        break;
      case 32:
        removedSeq = reader.uint();
        break;
      case 40:
        offset = reader.uint();
        break;
      case 48:
        nextOffset = reader.uint();
        break;
      case 56:
        continues = reader.bool();
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { file, data, removedSeq, offset, nextOffset, continues };
}

export interface SetCheckRequest {
  readonly request: RequestId | null;
  readonly on: boolean;
}

export function writeSetCheckRequest(writer: Writer, message: Init<SetCheckRequest>): void {
  if (message.request !== undefined && message.request !== null) writer.nested(10, writeRequestId, message.request);
  if (message.on) writer.bool(16, message.on);
}

export function readSetCheckRequest(reader: Reader, end: number): SetCheckRequest {
  let request: RequestId | null = null;
  let on: boolean = false;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        request = reader.nested(readRequestId);
        break;
      case 16:
        on = reader.bool();
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { request, on };
}

export interface SetCheckResponse {
  readonly changed: boolean;
}

export function writeSetCheckResponse(writer: Writer, message: Init<SetCheckResponse>): void {
  if (message.changed) writer.bool(8, message.changed);
}

export function readSetCheckResponse(reader: Reader, end: number): SetCheckResponse {
  let changed: boolean = false;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 8:
        changed = reader.bool();
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { changed };
}

export interface ReadCheckpointRequest {
  readonly hash: string;
}

export function writeReadCheckpointRequest(writer: Writer, message: Init<ReadCheckpointRequest>): void {
  if (message.hash) writer.string(10, message.hash);
}

export function readReadCheckpointRequest(reader: Reader, end: number): ReadCheckpointRequest {
  let hash: string = "";
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        hash = reader.string("hash");
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { hash };
}

export interface CheckpointPart {
  readonly file: string;
  readonly data: Buffer;
}

export function writeCheckpointPart(writer: Writer, message: Init<CheckpointPart>): void {
  if (message.file) writer.string(10, message.file);
  if (message.data !== undefined && message.data.length > 0) writer.bytes(18, message.data);
}

export function readCheckpointPart(reader: Reader, end: number): CheckpointPart {
  let file: string = "";
  let data: Buffer = noBytes;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        file = reader.string("file");
        break;
      case 18:
        data = reader.bytes();
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { file, data };
}

export interface TraceCheckpoint {
  readonly index: number;
  readonly hash: string;
}

export function writeTraceCheckpoint(writer: Writer, message: Init<TraceCheckpoint>): void {
  if (message.index) writer.uint(8, message.index);
  if (message.hash) writer.string(18, message.hash);
}

export function readTraceCheckpoint(reader: Reader, end: number): TraceCheckpoint {
  let index: number = 0;
  let hash: string = "";
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 8:
        index = reader.uint();
        break;
      case 18:
        hash = reader.string("hash");
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { index, hash };
}

export interface CheckedTrace {
  readonly node: string;
  readonly seq: number;
}

export function writeCheckedTrace(writer: Writer, message: Init<CheckedTrace>): void {
  if (message.node) writer.string(10, message.node);
  if (message.seq) writer.uint(16, message.seq);
}

export function readCheckedTrace(reader: Reader, end: number): CheckedTrace {
  let node: string = "";
  let seq: number = 0;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        node = reader.string("node");
        break;
      case 16:
        seq = reader.uint();
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { node, seq };
}

export interface RecordCheckpointRequest {
  readonly request: RequestId | null;
  readonly hash: string;
  readonly nodes: readonly CheckedTrace[];
}

export function writeRecordCheckpointRequest(writer: Writer, message: Init<RecordCheckpointRequest>): void {
  if (message.request !== undefined && message.request !== null) writer.nested(10, writeRequestId, message.request);
  if (message.hash) writer.string(18, message.hash);
  for (const item of message.nodes ?? []) writer.nested(26, writeCheckedTrace, item);
}

export function readRecordCheckpointRequest(reader: Reader, end: number): RecordCheckpointRequest {
  let request: RequestId | null = null;
  let hash: string = "";
  let nodes: CheckedTrace[] | undefined;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        request = reader.nested(readRequestId);
        break;
      case 18:
        hash = reader.string("hash");
        break;
      case 26:
        (nodes ??= []).push(reader.nested(readCheckedTrace));
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { request, hash, nodes: nodes ?? none };
}

export interface RecordCheckpointResponse {
  readonly index: number;
}

export function writeRecordCheckpointResponse(writer: Writer, message: Init<RecordCheckpointResponse>): void {
  if (message.index) writer.uint(8, message.index);
}

export function readRecordCheckpointResponse(reader: Reader, end: number): RecordCheckpointResponse {
  let index: number = 0;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 8:
        index = reader.uint();
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { index };
}

export interface IdentifyRequest {
  readonly program: ProgramLevels | null;
  readonly nodeId: string;
  readonly instance: string;
}

export function writeIdentifyRequest(writer: Writer, message: Init<IdentifyRequest>): void {
  if (message.program !== undefined && message.program !== null) writer.nested(10, writeProgramLevels, message.program);
  if (message.nodeId) writer.string(18, message.nodeId);
  if (message.instance) writer.string(26, message.instance);
}

export function readIdentifyRequest(reader: Reader, end: number): IdentifyRequest {
  let program: ProgramLevels | null = null;
  let nodeId: string = "";
  let instance: string = "";
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        program = reader.nested(readProgramLevels);
        break;
      case 18:
        nodeId = reader.string("node_id");
        break;
      case 26:
        instance = reader.string("instance");
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { program, nodeId, instance };
}

export interface IdentifyResponse {
  readonly nodeId: string;
  readonly name: string;
  readonly clusterId: string;
  readonly program: ProgramLevels | null;
  readonly removedIndex: number;
  readonly epoch: number;
  readonly timeMs: number | null;
  readonly address: string;
  readonly memberAddress: string;
  readonly configurationIndex: number;
  readonly instance: string;
  readonly voterKeys: readonly MemberKeys[];
  readonly isRetired: boolean;
}

export function writeIdentifyResponse(writer: Writer, message: Init<IdentifyResponse>): void {
  if (message.nodeId) writer.string(10, message.nodeId);
  if (message.name) writer.string(18, message.name);
  if (message.clusterId) writer.string(26, message.clusterId);
  if (message.program !== undefined && message.program !== null) writer.nested(34, writeProgramLevels, message.program);
  if (message.removedIndex) writer.uint(40, message.removedIndex);
  if (message.epoch) writer.uint(48, message.epoch);
  if (message.timeMs !== undefined && message.timeMs !== null) writer.double(57, message.timeMs);
  if (message.address) writer.string(66, message.address);
  if (message.memberAddress) writer.string(74, message.memberAddress);
  if (message.configurationIndex) writer.uint(80, message.configurationIndex);
  if (message.instance) writer.string(90, message.instance);
  for (const item of message.voterKeys ?? []) writer.nested(98, writeMemberKeys, item);
  if (message.isRetired) writer.bool(104, message.isRetired);
}

export function readIdentifyResponse(reader: Reader, end: number): IdentifyResponse {
  let nodeId: string = "";
  let name: string = "";
  let clusterId: string = "";
  let program: ProgramLevels | null = null;
  let removedIndex: number = 0;
  let epoch: number = 0;
  let timeMs: number | null = null;
  let address: string = "";
  let memberAddress: string = "";
  let configurationIndex: number = 0;
  let instance: string = "";
  let voterKeys: MemberKeys[] | undefined;
  let isRetired: boolean = false;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        nodeId = reader.string("node_id");
        break;
      case 18:
        name = reader.string("name");
        break;
      case 26:
        clusterId = reader.string("cluster_id");
        break;
      case 34:
        program = reader.nested(readProgramLevels);
        break;
      case 40:
        removedIndex = reader.uint();
        break;
      case 48:
        epoch = reader.uint();
        break;
      case 57:
        timeMs = reader.double();
        break;
      case 66:
        address = reader.string("address");
        break;
      case 74:
        memberAddress = reader.string("member_address");
        break;
      case 80:
        configurationIndex = reader.uint();
        break;
      case 90:
        instance = reader.string("instance");
        break;
      case 98:
        (voterKeys ??= []).push(reader.nested(readMemberKeys));
        break;
      case 104:
        isRetired = reader.bool();
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { nodeId, name, clusterId, program, removedIndex, epoch, timeMs, address, memberAddress, configurationIndex, instance, voterKeys: voterKeys ?? none, isRetired };
}

export interface MemberKeys {
  readonly nodeId: string;
  readonly keys: readonly string[];
}

export function writeMemberKeys(writer: Writer, message: Init<MemberKeys>): void {
  if (message.nodeId) writer.string(10, message.nodeId);
  for (const item of message.keys ?? []) writer.string(18, item);
}

export function readMemberKeys(reader: Reader, end: number): MemberKeys {
  let nodeId: string = "";
  let keys: string[] | undefined;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        nodeId = reader.string("node_id");
        break;
      case 18:
        (keys ??= []).push(reader.string("keys"));
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { nodeId, keys: keys ?? none };
}

export interface EventsRequest {
  readonly since: number;
  readonly follow: boolean;
  readonly kinds: readonly string[];
  readonly epoch: number;
  readonly by: string;
  readonly position: string;
}

export function writeEventsRequest(writer: Writer, message: Init<EventsRequest>): void {
  if (message.since) writer.uint(8, message.since);
  if (message.follow) writer.bool(16, message.follow);
  for (const item of message.kinds ?? []) writer.string(26, item);
  if (message.epoch) writer.uint(32, message.epoch);
  if (message.by) writer.string(42, message.by);
  if (message.position) writer.string(50, message.position);
}

export function readEventsRequest(reader: Reader, end: number): EventsRequest {
  let since: number = 0;
  let follow: boolean = false;
  let kinds: string[] | undefined;
  let epoch: number = 0;
  let by: string = "";
  let position: string = "";
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 8:
        since = reader.uint();
        break;
      case 16:
        follow = reader.bool();
        break;
      case 26:
        (kinds ??= []).push(reader.string("kinds"));
        break;
      case 32:
        epoch = reader.uint();
        break;
      case 42:
        by = reader.string("by");
        break;
      case 50:
        position = reader.string("position");
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { since, follow, kinds: kinds ?? none, epoch, by, position };
}

export interface EventsResponse {
  readonly index: number;
  readonly events: readonly ClusterEvent[];
  readonly epoch: number;
  readonly position: string;
  readonly group: string;
  readonly missingUpTo: number;
}

export function writeEventsResponse(writer: Writer, message: Init<EventsResponse>): void {
  if (message.index) writer.uint(8, message.index);
  for (const item of message.events ?? []) writer.nested(18, writeClusterEvent, item);
  if (message.epoch) writer.uint(24, message.epoch);
  if (message.position) writer.string(34, message.position);
  if (message.group) writer.string(42, message.group);
  if (message.missingUpTo) writer.uint(48, message.missingUpTo);
}

export function readEventsResponse(reader: Reader, end: number): EventsResponse {
  let index: number = 0;
  let events: ClusterEvent[] | undefined;
  let epoch: number = 0;
  let position: string = "";
  let group: string = "";
  let missingUpTo: number = 0;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 8:
        index = reader.uint();
        break;
      case 18:
        (events ??= []).push(reader.nested(readClusterEvent));
        break;
      case 24:
        epoch = reader.uint();
        break;
      case 34:
        position = reader.string("position");
        break;
      case 42:
        group = reader.string("group");
        break;
      case 48:
        missingUpTo = reader.uint();
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { index, events: events ?? none, epoch, position, group, missingUpTo };
}

export interface ClusterEvent {
  readonly index: number;
  readonly place: number;
  readonly timeMs: number;
  readonly kind: string;
  readonly what: string;
  readonly subject: string;
  readonly nodeId: string;
  readonly text: string;
  readonly by: string;
  readonly request: string;
}

export function writeClusterEvent(writer: Writer, message: Init<ClusterEvent>): void {
  if (message.index) writer.uint(8, message.index);
  if (message.place) writer.uint(16, message.place);
  if (message.timeMs) writer.double(25, message.timeMs);
  if (message.kind) writer.string(34, message.kind);
  if (message.what) writer.string(42, message.what);
  if (message.subject) writer.string(50, message.subject);
  if (message.nodeId) writer.string(58, message.nodeId);
  if (message.text) writer.string(66, message.text);
  if (message.by) writer.string(74, message.by);
  if (message.request) writer.string(82, message.request);
}

export function readClusterEvent(reader: Reader, end: number): ClusterEvent {
  let index: number = 0;
  let place: number = 0;
  let timeMs: number = 0;
  let kind: string = "";
  let what: string = "";
  let subject: string = "";
  let nodeId: string = "";
  let text: string = "";
  let by: string = "";
  let request: string = "";
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 8:
        index = reader.uint();
        break;
      case 16:
        place = reader.uint();
        break;
      case 25:
        timeMs = reader.double();
        break;
      case 34:
        kind = reader.string("kind");
        break;
      case 42:
        what = reader.string("what");
        break;
      case 50:
        subject = reader.string("subject");
        break;
      case 58:
        nodeId = reader.string("node_id");
        break;
      case 66:
        text = reader.string("text");
        break;
      case 74:
        by = reader.string("by");
        break;
      case 82:
        request = reader.string("request");
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { index, place, timeMs, kind, what, subject, nodeId, text, by, request };
}

export interface BackupRequest {
  readonly read: Read | null;
  readonly withKeys: boolean;
}

export function writeBackupRequest(writer: Writer, message: Init<BackupRequest>): void {
  if (message.read !== undefined && message.read !== null) writer.nested(10, writeRead, message.read);
  if (message.withKeys) writer.bool(16, message.withKeys);
}

export function readBackupRequest(reader: Reader, end: number): BackupRequest {
  let read: Read | null = null;
  let withKeys: boolean = false;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        read = reader.nested(readRead);
        break;
      case 16:
        withKeys = reader.bool();
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { read, withKeys };
}

export interface BackupChunk {
  readonly head: Buffer;
  readonly rows: Buffer;
  readonly last: boolean;
}

export function writeBackupChunk(writer: Writer, message: Init<BackupChunk>): void {
  if (message.head !== undefined && message.head.length > 0) writer.bytes(10, message.head);
  if (message.rows !== undefined && message.rows.length > 0) writer.bytes(18, message.rows);
  if (message.last) writer.bool(24, message.last);
}

export function readBackupChunk(reader: Reader, end: number): BackupChunk {
  let head: Buffer = noBytes;
  let rows: Buffer = noBytes;
  let last: boolean = false;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        head = reader.bytes();
        break;
      case 18:
        rows = reader.bytes();
        break;
      case 24:
        last = reader.bool();
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { head, rows, last };
}

export interface RequestId {
  readonly client: string;
  readonly sequence: number;
  readonly acknowledged: number;
  readonly opened: number | null;
}

export function writeRequestId(writer: Writer, message: Init<RequestId>): void {
  if (message.client) writer.string(10, message.client);
  if (message.sequence) writer.uint(16, message.sequence);
  if (message.acknowledged) writer.uint(24, message.acknowledged);
  if (message.opened !== undefined && message.opened !== null) writer.uint(32, message.opened);
}

export function readRequestId(reader: Reader, end: number): RequestId {
  let client: string = "";
  let sequence: number = 0;
  let acknowledged: number = 0;
  let opened: number | null = null;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        client = reader.string("client");
        break;
      case 16:
        sequence = reader.uint();
        break;
      case 24:
        acknowledged = reader.uint();
        break;
      case 32:
        opened = reader.uint();
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { client, sequence, acknowledged, opened };
}

export interface Read {
  readonly consistent: boolean;
  readonly maxAgeMs: number;
}

export function writeRead(writer: Writer, message: Init<Read>): void {
  if (message.consistent) writer.bool(8, message.consistent);
  if (message.maxAgeMs) writer.uint(16, message.maxAgeMs);
}

export function readRead(reader: Reader, end: number): Read {
  let consistent: boolean = false;
  let maxAgeMs: number = 0;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 8:
        consistent = reader.bool();
        break;
      case 16:
        maxAgeMs = reader.uint();
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { consistent, maxAgeMs };
}

export interface Freshness {
  readonly nodeId: string;
  readonly appliedIndex: number;
  readonly stale: boolean;
  readonly lagMs: number | null;
}

export function writeFreshness(writer: Writer, message: Init<Freshness>): void {
  if (message.nodeId) writer.string(10, message.nodeId);
  if (message.appliedIndex) writer.uint(16, message.appliedIndex);
  if (message.stale) writer.bool(24, message.stale);
  if (message.lagMs !== undefined && message.lagMs !== null) writer.uint(32, message.lagMs);
}

export function readFreshness(reader: Reader, end: number): Freshness {
  let nodeId: string = "";
  let appliedIndex: number = 0;
  let stale: boolean = false;
  let lagMs: number | null = null;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        nodeId = reader.string("node_id");
        break;
      case 16:
        appliedIndex = reader.uint();
        break;
      case 24:
        stale = reader.bool();
        break;
      case 32:
        lagMs = reader.uint();
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { nodeId, appliedIndex, stale, lagMs };
}

export interface KvPutRequest {
  readonly request: RequestId | null;
  readonly key: string;
  readonly value: string;
}

export function writeKvPutRequest(writer: Writer, message: Init<KvPutRequest>): void {
  if (message.request !== undefined && message.request !== null) writer.nested(10, writeRequestId, message.request);
  if (message.key) writer.string(18, message.key);
  if (message.value) writer.string(26, message.value);
}

export function readKvPutRequest(reader: Reader, end: number): KvPutRequest {
  let request: RequestId | null = null;
  let key: string = "";
  let value: string = "";
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        request = reader.nested(readRequestId);
        break;
      case 18:
        key = reader.string("key");
        break;
      case 26:
        value = reader.string("value");
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { request, key, value };
}

export interface KvCompareAndSwapRequest {
  readonly request: RequestId | null;
  readonly key: string;
  readonly value: string;
  readonly ifVersion: number | null;
  readonly ifValue: string | null;
}

export function writeKvCompareAndSwapRequest(writer: Writer, message: Init<KvCompareAndSwapRequest>): void {
  if (message.request !== undefined && message.request !== null) writer.nested(10, writeRequestId, message.request);
  if (message.key) writer.string(18, message.key);
  if (message.value) writer.string(26, message.value);
  if (message.ifVersion !== undefined && message.ifVersion !== null) writer.uint(32, message.ifVersion);
  if (message.ifValue !== undefined && message.ifValue !== null) writer.string(42, message.ifValue);
}

export function readKvCompareAndSwapRequest(reader: Reader, end: number): KvCompareAndSwapRequest {
  let request: RequestId | null = null;
  let key: string = "";
  let value: string = "";
  let ifVersion: number | null = null;
  let ifValue: string | null = null;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        request = reader.nested(readRequestId);
        break;
      case 18:
        key = reader.string("key");
        break;
      case 26:
        value = reader.string("value");
        break;
      case 32:
        ifVersion = reader.uint();
        break;
      case 42:
        ifValue = reader.string("if_value");
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { request, key, value, ifVersion, ifValue };
}

export interface KvDeleteRequest {
  readonly request: RequestId | null;
  readonly key: string;
  readonly ifVersion: number | null;
}

export function writeKvDeleteRequest(writer: Writer, message: Init<KvDeleteRequest>): void {
  if (message.request !== undefined && message.request !== null) writer.nested(10, writeRequestId, message.request);
  if (message.key) writer.string(18, message.key);
  if (message.ifVersion !== undefined && message.ifVersion !== null) writer.uint(24, message.ifVersion);
}

export function readKvDeleteRequest(reader: Reader, end: number): KvDeleteRequest {
  let request: RequestId | null = null;
  let key: string = "";
  let ifVersion: number | null = null;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        request = reader.nested(readRequestId);
        break;
      case 18:
        key = reader.string("key");
        break;
      case 24:
        ifVersion = reader.uint();
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { request, key, ifVersion };
}

export interface KvWriteResponse {
  readonly index: number;
  readonly version: number;
}

export function writeKvWriteResponse(writer: Writer, message: Init<KvWriteResponse>): void {
  if (message.index) writer.uint(8, message.index);
  if (message.version) writer.uint(16, message.version);
}

export function readKvWriteResponse(reader: Reader, end: number): KvWriteResponse {
  let index: number = 0;
  let version: number = 0;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 8:
        index = reader.uint();
        break;
      case 16:
        version = reader.uint();
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { index, version };
}

export interface KvGetRequest {
  readonly key: string;
  readonly read: Read | null;
}

export function writeKvGetRequest(writer: Writer, message: Init<KvGetRequest>): void {
  if (message.key) writer.string(10, message.key);
  if (message.read !== undefined && message.read !== null) writer.nested(18, writeRead, message.read);
}

export function readKvGetRequest(reader: Reader, end: number): KvGetRequest {
  let key: string = "";
  let read: Read | null = null;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        key = reader.string("key");
        break;
      case 18:
        read = reader.nested(readRead);
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { key, read };
}

export interface KvGetResponse {
  readonly freshness: Freshness | null;
  readonly item: KvItem | null;
}

export function writeKvGetResponse(writer: Writer, message: Init<KvGetResponse>): void {
  if (message.freshness !== undefined && message.freshness !== null) writer.nested(10, writeFreshness, message.freshness);
  if (message.item !== undefined && message.item !== null) writer.nested(18, writeKvItem, message.item);
}

export function readKvGetResponse(reader: Reader, end: number): KvGetResponse {
  let freshness: Freshness | null = null;
  let item: KvItem | null = null;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        freshness = reader.nested(readFreshness);
        break;
      case 18:
        item = reader.nested(readKvItem);
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { freshness, item };
}

export interface KvItem {
  readonly key: string;
  readonly value: string;
  readonly version: number;
  readonly createdIndex: number;
  readonly changedIndex: number;
}

export function writeKvItem(writer: Writer, message: Init<KvItem>): void {
  if (message.key) writer.string(10, message.key);
  if (message.value) writer.string(18, message.value);
  if (message.version) writer.uint(24, message.version);
  if (message.createdIndex) writer.uint(32, message.createdIndex);
  if (message.changedIndex) writer.uint(40, message.changedIndex);
}

export function readKvItem(reader: Reader, end: number): KvItem {
  let key: string = "";
  let value: string = "";
  let version: number = 0;
  let createdIndex: number = 0;
  let changedIndex: number = 0;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        key = reader.string("key");
        break;
      case 18:
        value = reader.string("value");
        break;
      case 24:
        version = reader.uint();
        break;
      case 32:
        createdIndex = reader.uint();
        break;
      case 40:
        changedIndex = reader.uint();
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { key, value, version, createdIndex, changedIndex };
}

export interface KvListRequest {
  readonly prefix: string;
  readonly limit: number;
  readonly read: Read | null;
  readonly after: string;
}

export function writeKvListRequest(writer: Writer, message: Init<KvListRequest>): void {
  if (message.prefix) writer.string(10, message.prefix);
  if (message.limit) writer.uint(16, message.limit);
  if (message.read !== undefined && message.read !== null) writer.nested(26, writeRead, message.read);
  if (message.after) writer.string(34, message.after);
}

export function readKvListRequest(reader: Reader, end: number): KvListRequest {
  let prefix: string = "";
  let limit: number = 0;
  let read: Read | null = null;
  let after: string = "";
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        prefix = reader.string("prefix");
        break;
      case 16:
        limit = reader.uint();
        break;
      case 26:
        read = reader.nested(readRead);
        break;
      case 34:
        after = reader.string("after");
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { prefix, limit, read, after };
}

export interface KvListResponse {
  readonly freshness: Freshness | null;
  readonly items: readonly KvItem[];
  readonly truncated: boolean;
  readonly position: string;
}

export function writeKvListResponse(writer: Writer, message: Init<KvListResponse>): void {
  if (message.freshness !== undefined && message.freshness !== null) writer.nested(10, writeFreshness, message.freshness);
  for (const item of message.items ?? []) writer.nested(18, writeKvItem, item);
  if (message.truncated) writer.bool(24, message.truncated);
  if (message.position) writer.string(34, message.position);
}

export function readKvListResponse(reader: Reader, end: number): KvListResponse {
  let freshness: Freshness | null = null;
  let items: KvItem[] | undefined;
  let truncated: boolean = false;
  let position: string = "";
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        freshness = reader.nested(readFreshness);
        break;
      case 18:
        (items ??= []).push(reader.nested(readKvItem));
        break;
      case 24:
        truncated = reader.bool();
        break;
      case 34:
        position = reader.string("position");
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { freshness, items: items ?? none, truncated, position };
}

export interface KvBatchRequest {
  readonly request: RequestId | null;
  readonly operations: readonly KvBatchOperation[];
}

export function writeKvBatchRequest(writer: Writer, message: Init<KvBatchRequest>): void {
  if (message.request !== undefined && message.request !== null) writer.nested(10, writeRequestId, message.request);
  for (const item of message.operations ?? []) writer.nested(18, writeKvBatchOperation, item);
}

export function readKvBatchRequest(reader: Reader, end: number): KvBatchRequest {
  let request: RequestId | null = null;
  let operations: KvBatchOperation[] | undefined;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        request = reader.nested(readRequestId);
        break;
      case 18:
        (operations ??= []).push(reader.nested(readKvBatchOperation));
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { request, operations: operations ?? none };
}

export type KvBatchOperationOperation =
  | { readonly kind: "put"; readonly value: KvPutRequest }
  | { readonly kind: "putIfAbsent"; readonly value: KvPutRequest }
  | { readonly kind: "compareAndSwap"; readonly value: KvCompareAndSwapRequest }
  | { readonly kind: "delete"; readonly value: KvDeleteRequest };

export interface KvBatchOperation {
  readonly operation: KvBatchOperationOperation | null;
}

export function writeKvBatchOperation(writer: Writer, message: Init<KvBatchOperation>): void {
  const operation = message.operation;
  switch (operation?.kind) {
    case "put":
      writer.nested(10, writeKvPutRequest, operation.value);
      break;
    case "putIfAbsent":
      writer.nested(18, writeKvPutRequest, operation.value);
      break;
    case "compareAndSwap":
      writer.nested(26, writeKvCompareAndSwapRequest, operation.value);
      break;
    case "delete":
      writer.nested(34, writeKvDeleteRequest, operation.value);
      break;
    case undefined:
      break;
  }
}

export function readKvBatchOperation(reader: Reader, end: number): KvBatchOperation {
  let operation: KvBatchOperationOperation | null = null;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        operation = { kind: "put", value: reader.nested(readKvPutRequest) };
        break;
      case 18:
        operation = { kind: "putIfAbsent", value: reader.nested(readKvPutRequest) };
        break;
      case 26:
        operation = { kind: "compareAndSwap", value: reader.nested(readKvCompareAndSwapRequest) };
        break;
      case 34:
        operation = { kind: "delete", value: reader.nested(readKvDeleteRequest) };
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { operation };
}

export interface KvBatchResponse {
  readonly index: number;
  readonly results: readonly KvBatchResult[];
  readonly refusal: ErrorDetail | null;
}

export function writeKvBatchResponse(writer: Writer, message: Init<KvBatchResponse>): void {
  if (message.index) writer.uint(8, message.index);
  for (const item of message.results ?? []) writer.nested(18, writeKvBatchResult, item);
  if (message.refusal !== undefined && message.refusal !== null) writer.nested(26, writeErrorDetail, message.refusal);
}

export function readKvBatchResponse(reader: Reader, end: number): KvBatchResponse {
  let index: number = 0;
  let results: KvBatchResult[] | undefined;
  let refusal: ErrorDetail | null = null;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 8:
        index = reader.uint();
        break;
      case 18:
        (results ??= []).push(reader.nested(readKvBatchResult));
        break;
      case 26:
        refusal = reader.nested(readErrorDetail);
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { index, results: results ?? none, refusal };
}

export interface KvBatchResult {
  readonly outcome: string;
  readonly version: number;
  readonly code: string;
  readonly message: string;
}

export function writeKvBatchResult(writer: Writer, message: Init<KvBatchResult>): void {
  if (message.outcome) writer.string(10, message.outcome);
  if (message.version) writer.uint(16, message.version);
  if (message.code) writer.string(26, message.code);
  if (message.message) writer.string(34, message.message);
}

export function readKvBatchResult(reader: Reader, end: number): KvBatchResult {
  let outcome: string = "";
  let version: number = 0;
  let code: string = "";
  let message: string = "";
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        outcome = reader.string("outcome");
        break;
      case 16:
        version = reader.uint();
        break;
      case 26:
        code = reader.string("code");
        break;
      case 34:
        message = reader.string("message");
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { outcome, version, code, message };
}

export interface KvWatchRequest {
  readonly prefix: string;
  readonly since: number | null;
  readonly follow: boolean;
  readonly epoch: number;
  readonly position: string;
}

export function writeKvWatchRequest(writer: Writer, message: Init<KvWatchRequest>): void {
  if (message.prefix) writer.string(10, message.prefix);
  if (message.since !== undefined && message.since !== null) writer.uint(16, message.since);
  if (message.follow) writer.bool(24, message.follow);
  if (message.epoch) writer.uint(32, message.epoch);
  if (message.position) writer.string(42, message.position);
}

export function readKvWatchRequest(reader: Reader, end: number): KvWatchRequest {
  let prefix: string = "";
  let since: number | null = null;
  let follow: boolean = false;
  let epoch: number = 0;
  let position: string = "";
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        prefix = reader.string("prefix");
        break;
      case 16:
        since = reader.uint();
        break;
      case 24:
        follow = reader.bool();
        break;
      case 32:
        epoch = reader.uint();
        break;
      case 42:
        position = reader.string("position");
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { prefix, since, follow, epoch, position };
}

export interface KvWatchResponse {
  readonly index: number;
  readonly changes: readonly KvChange[];
  readonly epoch: number;
  readonly nodeId: string;
  readonly position: string;
}

export function writeKvWatchResponse(writer: Writer, message: Init<KvWatchResponse>): void {
  if (message.index) writer.uint(8, message.index);
  for (const item of message.changes ?? []) writer.nested(18, writeKvChange, item);
  if (message.epoch) writer.uint(24, message.epoch);
  if (message.nodeId) writer.string(34, message.nodeId);
  if (message.position) writer.string(42, message.position);
}

export function readKvWatchResponse(reader: Reader, end: number): KvWatchResponse {
  let index: number = 0;
  let changes: KvChange[] | undefined;
  let epoch: number = 0;
  let nodeId: string = "";
  let position: string = "";
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 8:
        index = reader.uint();
        break;
      case 18:
        (changes ??= []).push(reader.nested(readKvChange));
        break;
      case 24:
        epoch = reader.uint();
        break;
      case 34:
        nodeId = reader.string("node_id");
        break;
      case 42:
        position = reader.string("position");
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { index, changes: changes ?? none, epoch, nodeId, position };
}

export interface KvChange {
  readonly key: string;
  readonly version: number;
  readonly value: string | null;
  readonly createdIndex: number;
}

export function writeKvChange(writer: Writer, message: Init<KvChange>): void {
  if (message.key) writer.string(10, message.key);
  if (message.version) writer.uint(16, message.version);
  if (message.value !== undefined && message.value !== null) writer.string(26, message.value);
  if (message.createdIndex) writer.uint(32, message.createdIndex);
}

export function readKvChange(reader: Reader, end: number): KvChange {
  let key: string = "";
  let version: number = 0;
  let value: string | null = null;
  let createdIndex: number = 0;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        key = reader.string("key");
        break;
      case 16:
        version = reader.uint();
        break;
      case 26:
        value = reader.string("value");
        break;
      case 32:
        createdIndex = reader.uint();
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { key, version, value, createdIndex };
}

export type SessionRequestOperation =
  | { readonly kind: "open"; readonly value: string }
  | { readonly kind: "put"; readonly value: KvPutRequest }
  | { readonly kind: "putIfAbsent"; readonly value: KvPutRequest }
  | { readonly kind: "compareAndSwap"; readonly value: KvCompareAndSwapRequest }
  | { readonly kind: "delete"; readonly value: KvDeleteRequest }
  | { readonly kind: "get"; readonly value: KvGetRequest };

export interface SessionRequest {
  readonly sequence: number;
  readonly acknowledged: number;
  readonly more: readonly SessionRequest[];
  readonly opened: number | null;
  readonly operation: SessionRequestOperation | null;
}

export function writeSessionRequest(writer: Writer, message: Init<SessionRequest>): void {
  if (message.sequence) writer.uint(8, message.sequence);
  if (message.acknowledged) writer.uint(16, message.acknowledged);
  for (const item of message.more ?? []) writer.nested(74, writeSessionRequest, item);
  if (message.opened !== undefined && message.opened !== null) writer.uint(80, message.opened);
  const operation = message.operation;
  switch (operation?.kind) {
    case "open":
      writer.string(26, operation.value);
      break;
    case "put":
      writer.nested(34, writeKvPutRequest, operation.value);
      break;
    case "putIfAbsent":
      writer.nested(42, writeKvPutRequest, operation.value);
      break;
    case "compareAndSwap":
      writer.nested(50, writeKvCompareAndSwapRequest, operation.value);
      break;
    case "delete":
      writer.nested(58, writeKvDeleteRequest, operation.value);
      break;
    case "get":
      writer.nested(66, writeKvGetRequest, operation.value);
      break;
    case undefined:
      break;
  }
}

export function readSessionRequest(reader: Reader, end: number): SessionRequest {
  let sequence: number = 0;
  let acknowledged: number = 0;
  let more: SessionRequest[] | undefined;
  let opened: number | null = null;
  let operation: SessionRequestOperation | null = null;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 8:
        sequence = reader.uint();
        break;
      case 16:
        acknowledged = reader.uint();
        break;
      case 26:
        operation = { kind: "open", value: reader.string("open") };
        break;
      case 34:
        operation = { kind: "put", value: reader.nested(readKvPutRequest) };
        break;
      case 42:
        operation = { kind: "putIfAbsent", value: reader.nested(readKvPutRequest) };
        break;
      case 50:
        operation = { kind: "compareAndSwap", value: reader.nested(readKvCompareAndSwapRequest) };
        break;
      case 58:
        operation = { kind: "delete", value: reader.nested(readKvDeleteRequest) };
        break;
      case 66:
        operation = { kind: "get", value: reader.nested(readKvGetRequest) };
        break;
      case 74:
        (more ??= []).push(reader.nested(readSessionRequest));
        break;
      case 80:
        opened = reader.uint();
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { sequence, acknowledged, more: more ?? none, opened, operation };
}

export type SessionResponseResult =
  | { readonly kind: "write"; readonly value: KvWriteResponse }
  | { readonly kind: "get"; readonly value: KvGetResponse }
  | { readonly kind: "error"; readonly value: ErrorDetail }
  | { readonly kind: "opened"; readonly value: string };

export interface SessionResponse {
  readonly sequence: number;
  readonly more: readonly SessionResponse[];
  readonly appliedIndex: number;
  readonly result: SessionResponseResult | null;
}

export function writeSessionResponse(writer: Writer, message: Init<SessionResponse>): void {
  if (message.sequence) writer.uint(8, message.sequence);
  for (const item of message.more ?? []) writer.nested(50, writeSessionResponse, item);
  if (message.appliedIndex) writer.uint(56, message.appliedIndex);
  const result = message.result;
  switch (result?.kind) {
    case "write":
      writer.nested(18, writeKvWriteResponse, result.value);
      break;
    case "get":
      writer.nested(26, writeKvGetResponse, result.value);
      break;
    case "error":
      writer.nested(34, writeErrorDetail, result.value);
      break;
    case "opened":
      writer.string(42, result.value);
      break;
    case undefined:
      break;
  }
}

export function readSessionResponse(reader: Reader, end: number): SessionResponse {
  let sequence: number = 0;
  let more: SessionResponse[] | undefined;
  let appliedIndex: number = 0;
  let result: SessionResponseResult | null = null;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 8:
        sequence = reader.uint();
        break;
      case 18:
        result = { kind: "write", value: reader.nested(readKvWriteResponse) };
        break;
      case 26:
        result = { kind: "get", value: reader.nested(readKvGetResponse) };
        break;
      case 34:
        result = { kind: "error", value: reader.nested(readErrorDetail) };
        break;
      case 42:
        result = { kind: "opened", value: reader.string("opened") };
        break;
      case 50:
        (more ??= []).push(reader.nested(readSessionResponse));
        break;
      case 56:
        appliedIndex = reader.uint();
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { sequence, more: more ?? none, appliedIndex, result };
}

export interface ErrorDetail {
  readonly code: string;
  readonly message: string;
  readonly node: string;
  readonly group: string;
  readonly leader: string;
  readonly next: string;
}

export function writeErrorDetail(writer: Writer, message: Init<ErrorDetail>): void {
  if (message.code) writer.string(10, message.code);
  if (message.message) writer.string(18, message.message);
  if (message.node) writer.string(26, message.node);
  if (message.group) writer.string(34, message.group);
  if (message.leader) writer.string(42, message.leader);
  if (message.next) writer.string(50, message.next);
}

export function readErrorDetail(reader: Reader, end: number): ErrorDetail {
  let code: string = "";
  let message: string = "";
  let node: string = "";
  let group: string = "";
  let leader: string = "";
  let next: string = "";
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        code = reader.string("code");
        break;
      case 18:
        message = reader.string("message");
        break;
      case 26:
        node = reader.string("node");
        break;
      case 34:
        group = reader.string("group");
        break;
      case 42:
        leader = reader.string("leader");
        break;
      case 50:
        next = reader.string("next");
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { code, message, node, group, leader, next };
}

export interface VmCreateRequest {
  readonly request: RequestId | null;
  readonly name: string;
  readonly driver: string;
  readonly cpus: number;
  readonly memoryMib: number;
  readonly diskMib: number;
  readonly image: string;
  readonly node: string;
  readonly start: boolean;
  readonly publish: readonly PublishedPort[];
  readonly restart: string;
  readonly restartLimit: number;
  readonly restartBackoffMs: number;
  readonly bootDeadlineMs: number;
  readonly health: HealthCheck | null;
  readonly labels: readonly string[];
  readonly place: PlacementWish | null;
  readonly run: Program | null;
  readonly imageDigest: string;
  readonly taskTimeoutMs: number;
  readonly network: VmNetwork | null;
  readonly priority: number;
  readonly preempt: boolean;
  readonly startWithinMs: number;
  readonly cloudInit: CloudInit | null;
  readonly nics: readonly Nic[];
  readonly disks: readonly NewDisk[];
  readonly folders: readonly SharedFolder[];
  readonly devices: readonly string[];
  readonly protect: boolean;
  readonly cpu: string;
  readonly description: string;
  readonly failover: string;
  readonly bindsDisk: boolean;
  readonly replicas: number;
  readonly offline: boolean;
  readonly project: string;
  readonly firmware: string;
  readonly tpm: boolean;
  readonly diskBus: string;
  readonly nicModel: string;
  readonly cdrom: string;
  readonly hyperv: boolean;
  readonly clock: string;
  readonly stopTimeoutMs: number;
  readonly choosesStopTimeout: boolean;
  readonly startOrder: number;
}

export function writeVmCreateRequest(writer: Writer, message: Init<VmCreateRequest>): void {
  if (message.request !== undefined && message.request !== null) writer.nested(10, writeRequestId, message.request);
  if (message.name) writer.string(18, message.name);
  if (message.driver) writer.string(26, message.driver);
  if (message.cpus) writer.uint(32, message.cpus);
  if (message.memoryMib) writer.uint(40, message.memoryMib);
  if (message.diskMib) writer.uint(48, message.diskMib);
  if (message.image) writer.string(58, message.image);
  if (message.node) writer.string(66, message.node);
  if (message.start) writer.bool(72, message.start);
  for (const item of message.publish ?? []) writer.nested(82, writePublishedPort, item);
  if (message.restart) writer.string(90, message.restart);
  if (message.restartLimit) writer.uint(96, message.restartLimit);
  if (message.restartBackoffMs) writer.uint(104, message.restartBackoffMs);
  if (message.bootDeadlineMs) writer.uint(112, message.bootDeadlineMs);
  if (message.health !== undefined && message.health !== null) writer.nested(122, writeHealthCheck, message.health);
  for (const item of message.labels ?? []) writer.string(170, item);
  if (message.place !== undefined && message.place !== null) writer.nested(178, writePlacementWish, message.place);
  if (message.run !== undefined && message.run !== null) writer.nested(322, writeProgram, message.run);
  if (message.imageDigest) writer.string(330, message.imageDigest);
  if (message.taskTimeoutMs) writer.uint(344, message.taskTimeoutMs);
  if (message.network !== undefined && message.network !== null) writer.nested(338, writeVmNetwork, message.network);
  if (message.priority) writer.uint(352, message.priority);
  if (message.preempt) writer.bool(360, message.preempt);
  if (message.startWithinMs) writer.uint(368, message.startWithinMs);
  if (message.cloudInit !== undefined && message.cloudInit !== null) writer.nested(378, writeCloudInit, message.cloudInit);
  for (const item of message.nics ?? []) writer.nested(386, writeNic, item);
  for (const item of message.disks ?? []) writer.nested(402, writeNewDisk, item);
  for (const item of message.folders ?? []) writer.nested(410, writeSharedFolder, item);
  for (const item of message.devices ?? []) writer.string(418, item);
  if (message.protect) writer.bool(696, message.protect);
  if (message.cpu) writer.string(426, message.cpu);
  if (message.description) writer.string(434, message.description);
  if (message.failover) writer.string(442, message.failover);
  if (message.bindsDisk) writer.bool(448, message.bindsDisk);
  if (message.replicas) writer.uint(456, message.replicas);
  if (message.offline) writer.bool(560, message.offline);
  if (message.project) writer.string(466, message.project);
  if (message.firmware) writer.string(642, message.firmware);
  if (message.tpm) writer.bool(648, message.tpm);
  if (message.diskBus) writer.string(658, message.diskBus);
  if (message.nicModel) writer.string(666, message.nicModel);
  if (message.cdrom) writer.string(674, message.cdrom);
  if (message.hyperv) writer.bool(680, message.hyperv);
  if (message.clock) writer.string(690, message.clock);
  if (message.stopTimeoutMs) writer.uint(704, message.stopTimeoutMs);
  if (message.choosesStopTimeout) writer.bool(712, message.choosesStopTimeout);
  if (message.startOrder) writer.uint(720, message.startOrder);
}

export function readVmCreateRequest(reader: Reader, end: number): VmCreateRequest {
  let request: RequestId | null = null;
  let name: string = "";
  let driver: string = "";
  let cpus: number = 0;
  let memoryMib: number = 0;
  let diskMib: number = 0;
  let image: string = "";
  let node: string = "";
  let start: boolean = false;
  let publish: PublishedPort[] | undefined;
  let restart: string = "";
  let restartLimit: number = 0;
  let restartBackoffMs: number = 0;
  let bootDeadlineMs: number = 0;
  let health: HealthCheck | null = null;
  let labels: string[] | undefined;
  let place: PlacementWish | null = null;
  let run: Program | null = null;
  let imageDigest: string = "";
  let taskTimeoutMs: number = 0;
  let network: VmNetwork | null = null;
  let priority: number = 0;
  let preempt: boolean = false;
  let startWithinMs: number = 0;
  let cloudInit: CloudInit | null = null;
  let nics: Nic[] | undefined;
  let disks: NewDisk[] | undefined;
  let folders: SharedFolder[] | undefined;
  let devices: string[] | undefined;
  let protect: boolean = false;
  let cpu: string = "";
  let description: string = "";
  let failover: string = "";
  let bindsDisk: boolean = false;
  let replicas: number = 0;
  let offline: boolean = false;
  let project: string = "";
  let firmware: string = "";
  let tpm: boolean = false;
  let diskBus: string = "";
  let nicModel: string = "";
  let cdrom: string = "";
  let hyperv: boolean = false;
  let clock: string = "";
  let stopTimeoutMs: number = 0;
  let choosesStopTimeout: boolean = false;
  let startOrder: number = 0;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        request = reader.nested(readRequestId);
        break;
      case 18:
        name = reader.string("name");
        break;
      case 26:
        driver = reader.string("driver");
        break;
      case 32:
        cpus = reader.uint();
        break;
      case 40:
        memoryMib = reader.uint();
        break;
      case 48:
        diskMib = reader.uint();
        break;
      case 58:
        image = reader.string("image");
        break;
      case 66:
        node = reader.string("node");
        break;
      case 72:
        start = reader.bool();
        break;
      case 82:
        (publish ??= []).push(reader.nested(readPublishedPort));
        break;
      case 90:
        restart = reader.string("restart");
        break;
      case 96:
        restartLimit = reader.uint();
        break;
      case 104:
        restartBackoffMs = reader.uint();
        break;
      case 112:
        bootDeadlineMs = reader.uint();
        break;
      case 122:
        health = reader.nested(readHealthCheck);
        break;
      case 170:
        (labels ??= []).push(reader.string("labels"));
        break;
      case 178:
        place = reader.nested(readPlacementWish);
        break;
      case 322:
        run = reader.nested(readProgram);
        break;
      case 330:
        imageDigest = reader.string("image_digest");
        break;
      case 344:
        taskTimeoutMs = reader.uint();
        break;
      case 338:
        network = reader.nested(readVmNetwork);
        break;
      case 352:
        priority = reader.uint();
        break;
      case 360:
        preempt = reader.bool();
        break;
      case 368:
        startWithinMs = reader.uint();
        break;
      case 378:
        cloudInit = reader.nested(readCloudInit);
        break;
      case 386:
        (nics ??= []).push(reader.nested(readNic));
        break;
      case 402:
        (disks ??= []).push(reader.nested(readNewDisk));
        break;
      case 410:
        (folders ??= []).push(reader.nested(readSharedFolder));
        break;
      case 418:
        (devices ??= []).push(reader.string("devices"));
        break;
      case 696:
        protect = reader.bool();
        break;
      case 426:
        cpu = reader.string("cpu");
        break;
      case 434:
        description = reader.string("description");
        break;
      case 442:
        failover = reader.string("failover");
        break;
      case 448:
        bindsDisk = reader.bool();
        break;
      case 456:
        replicas = reader.uint();
        break;
      case 560:
        offline = reader.bool();
        break;
      case 466:
        project = reader.string("project");
        break;
      case 642:
        firmware = reader.string("firmware");
        break;
      case 648:
        tpm = reader.bool();
        break;
      case 658:
        diskBus = reader.string("disk_bus");
        break;
      case 666:
        nicModel = reader.string("nic_model");
        break;
      case 674:
        cdrom = reader.string("cdrom");
        break;
      case 680:
        hyperv = reader.bool();
        break;
      case 690:
        clock = reader.string("clock");
        break;
      case 704:
        stopTimeoutMs = reader.uint();
        break;
      case 712:
        choosesStopTimeout = reader.bool();
        break;
      case 720:
        startOrder = reader.uint();
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { request, name, driver, cpus, memoryMib, diskMib, image, node, start, publish: publish ?? none, restart, restartLimit, restartBackoffMs, bootDeadlineMs, health, labels: labels ?? none, place, run, imageDigest, taskTimeoutMs, network, priority, preempt, startWithinMs, cloudInit, nics: nics ?? none, disks: disks ?? none, folders: folders ?? none, devices: devices ?? none, protect, cpu, description, failover, bindsDisk, replicas, offline, project, firmware, tpm, diskBus, nicModel, cdrom, hyperv, clock, stopTimeoutMs, choosesStopTimeout, startOrder };
}

export interface SharedFolder {
  readonly name: string;
  readonly path: string;
}

export function writeSharedFolder(writer: Writer, message: Init<SharedFolder>): void {
  if (message.name) writer.string(10, message.name);
  if (message.path) writer.string(18, message.path);
}

export function readSharedFolder(reader: Reader, end: number): SharedFolder {
  let name: string = "";
  let path: string = "";
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        name = reader.string("name");
        break;
      case 18:
        path = reader.string("path");
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { name, path };
}

export interface NewDisk {
  readonly name: string;
  readonly diskMib: number;
}

export function writeNewDisk(writer: Writer, message: Init<NewDisk>): void {
  if (message.name) writer.string(10, message.name);
  if (message.diskMib) writer.uint(16, message.diskMib);
}

export function readNewDisk(reader: Reader, end: number): NewDisk {
  let name: string = "";
  let diskMib: number = 0;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        name = reader.string("name");
        break;
      case 16:
        diskMib = reader.uint();
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { name, diskMib };
}

export interface CloudInit {
  readonly hostname: string;
  readonly sshKeys: readonly string[];
  readonly userData: string;
  readonly networkConfig: string;
  readonly passwordHash: string;
  readonly metaData: string;
}

export function writeCloudInit(writer: Writer, message: Init<CloudInit>): void {
  if (message.hostname) writer.string(10, message.hostname);
  for (const item of message.sshKeys ?? []) writer.string(18, item);
  if (message.userData) writer.string(26, message.userData);
  if (message.networkConfig) writer.string(34, message.networkConfig);
  if (message.passwordHash) writer.string(42, message.passwordHash);
  if (message.metaData) writer.string(50, message.metaData);
}

export function readCloudInit(reader: Reader, end: number): CloudInit {
  let hostname: string = "";
  let sshKeys: string[] | undefined;
  let userData: string = "";
  let networkConfig: string = "";
  let passwordHash: string = "";
  let metaData: string = "";
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        hostname = reader.string("hostname");
        break;
      case 18:
        (sshKeys ??= []).push(reader.string("ssh_keys"));
        break;
      case 26:
        userData = reader.string("user_data");
        break;
      case 34:
        networkConfig = reader.string("network_config");
        break;
      case 42:
        passwordHash = reader.string("password_hash");
        break;
      case 50:
        metaData = reader.string("meta_data");
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { hostname, sshKeys: sshKeys ?? none, userData, networkConfig, passwordHash, metaData };
}

export interface Nic {
  readonly bridge: string;
  readonly vlan: number;
  readonly mac: string;
  readonly addresses: readonly string[];
  readonly gateways: readonly string[];
  readonly dns: readonly string[];
  readonly network: string;
}

export function writeNic(writer: Writer, message: Init<Nic>): void {
  if (message.bridge) writer.string(10, message.bridge);
  if (message.vlan) writer.uint(16, message.vlan);
  if (message.mac) writer.string(26, message.mac);
  for (const item of message.addresses ?? []) writer.string(34, item);
  for (const item of message.gateways ?? []) writer.string(42, item);
  for (const item of message.dns ?? []) writer.string(50, item);
  if (message.network) writer.string(58, message.network);
}

export function readNic(reader: Reader, end: number): Nic {
  let bridge: string = "";
  let vlan: number = 0;
  let mac: string = "";
  let addresses: string[] | undefined;
  let gateways: string[] | undefined;
  let dns: string[] | undefined;
  let network: string = "";
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        bridge = reader.string("bridge");
        break;
      case 16:
        vlan = reader.uint();
        break;
      case 26:
        mac = reader.string("mac");
        break;
      case 34:
        (addresses ??= []).push(reader.string("addresses"));
        break;
      case 42:
        (gateways ??= []).push(reader.string("gateways"));
        break;
      case 50:
        (dns ??= []).push(reader.string("dns"));
        break;
      case 58:
        network = reader.string("network");
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { bridge, vlan, mac, addresses: addresses ?? none, gateways: gateways ?? none, dns: dns ?? none, network };
}

export interface VmNetwork {
  readonly bridge: string;
  readonly address: string;
  readonly gateway: string;
}

export function writeVmNetwork(writer: Writer, message: Init<VmNetwork>): void {
  if (message.bridge) writer.string(10, message.bridge);
  if (message.address) writer.string(18, message.address);
  if (message.gateway) writer.string(26, message.gateway);
}

export function readVmNetwork(reader: Reader, end: number): VmNetwork {
  let bridge: string = "";
  let address: string = "";
  let gateway: string = "";
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        bridge = reader.string("bridge");
        break;
      case 18:
        address = reader.string("address");
        break;
      case 26:
        gateway = reader.string("gateway");
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { bridge, address, gateway };
}

export interface HealthCheck {
  readonly kind: string;
  readonly text: string;
  readonly port: number;
  readonly path: string;
  readonly argv: readonly string[];
  readonly intervalMs: number;
  readonly timeoutMs: number;
  readonly threshold: number;
}

export function writeHealthCheck(writer: Writer, message: Init<HealthCheck>): void {
  if (message.kind) writer.string(10, message.kind);
  if (message.text) writer.string(18, message.text);
  if (message.port) writer.uint(24, message.port);
  if (message.path) writer.string(34, message.path);
  for (const item of message.argv ?? []) writer.string(42, item);
  if (message.intervalMs) writer.uint(48, message.intervalMs);
  if (message.timeoutMs) writer.uint(56, message.timeoutMs);
  if (message.threshold) writer.uint(64, message.threshold);
}

export function readHealthCheck(reader: Reader, end: number): HealthCheck {
  let kind: string = "";
  let text: string = "";
  let port: number = 0;
  let path: string = "";
  let argv: string[] | undefined;
  let intervalMs: number = 0;
  let timeoutMs: number = 0;
  let threshold: number = 0;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        kind = reader.string("kind");
        break;
      case 18:
        text = reader.string("text");
        break;
      case 24:
        port = reader.uint();
        break;
      case 34:
        path = reader.string("path");
        break;
      case 42:
        (argv ??= []).push(reader.string("argv"));
        break;
      case 48:
        intervalMs = reader.uint();
        break;
      case 56:
        timeoutMs = reader.uint();
        break;
      case 64:
        threshold = reader.uint();
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { kind, text, port, path, argv: argv ?? none, intervalMs, timeoutMs, threshold };
}

export interface PlacementWish {
  readonly strategy: string;
  readonly label: string;
  readonly near: readonly string[];
  readonly apart: readonly string[];
  readonly preferNear: readonly string[];
  readonly preferApart: readonly string[];
}

export function writePlacementWish(writer: Writer, message: Init<PlacementWish>): void {
  if (message.strategy) writer.string(10, message.strategy);
  if (message.label) writer.string(18, message.label);
  for (const item of message.near ?? []) writer.string(26, item);
  for (const item of message.apart ?? []) writer.string(34, item);
  for (const item of message.preferNear ?? []) writer.string(42, item);
  for (const item of message.preferApart ?? []) writer.string(50, item);
}

export function readPlacementWish(reader: Reader, end: number): PlacementWish {
  let strategy: string = "";
  let label: string = "";
  let near: string[] | undefined;
  let apart: string[] | undefined;
  let preferNear: string[] | undefined;
  let preferApart: string[] | undefined;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        strategy = reader.string("strategy");
        break;
      case 18:
        label = reader.string("label");
        break;
      case 26:
        (near ??= []).push(reader.string("near"));
        break;
      case 34:
        (apart ??= []).push(reader.string("apart"));
        break;
      case 42:
        (preferNear ??= []).push(reader.string("prefer_near"));
        break;
      case 50:
        (preferApart ??= []).push(reader.string("prefer_apart"));
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { strategy, label, near: near ?? none, apart: apart ?? none, preferNear: preferNear ?? none, preferApart: preferApart ?? none };
}

export interface VmPlanResponse {
  readonly freshness: Freshness | null;
  readonly plan: string;
}

export function writeVmPlanResponse(writer: Writer, message: Init<VmPlanResponse>): void {
  if (message.freshness !== undefined && message.freshness !== null) writer.nested(10, writeFreshness, message.freshness);
  if (message.plan) writer.string(18, message.plan);
}

export function readVmPlanResponse(reader: Reader, end: number): VmPlanResponse {
  let freshness: Freshness | null = null;
  let plan: string = "";
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        freshness = reader.nested(readFreshness);
        break;
      case 18:
        plan = reader.string("plan");
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { freshness, plan };
}

export interface PublishedPort {
  readonly protocol: string;
  readonly address: string;
  readonly port: number;
  readonly guestPort: number;
}

export function writePublishedPort(writer: Writer, message: Init<PublishedPort>): void {
  if (message.protocol) writer.string(10, message.protocol);
  if (message.address) writer.string(18, message.address);
  if (message.port) writer.uint(24, message.port);
  if (message.guestPort) writer.uint(32, message.guestPort);
}

export function readPublishedPort(reader: Reader, end: number): PublishedPort {
  let protocol: string = "";
  let address: string = "";
  let port: number = 0;
  let guestPort: number = 0;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        protocol = reader.string("protocol");
        break;
      case 18:
        address = reader.string("address");
        break;
      case 24:
        port = reader.uint();
        break;
      case 32:
        guestPort = reader.uint();
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { protocol, address, port, guestPort };
}

export interface VmNameRequest {
  readonly request: RequestId | null;
  readonly name: string;
  readonly acceptDataLoss: boolean;
  readonly uuid: string;
  readonly from: string;
}

export function writeVmNameRequest(writer: Writer, message: Init<VmNameRequest>): void {
  if (message.request !== undefined && message.request !== null) writer.nested(10, writeRequestId, message.request);
  if (message.name) writer.string(18, message.name);
  if (message.acceptDataLoss) writer.bool(24, message.acceptDataLoss);
  if (message.uuid) writer.string(34, message.uuid);
  if (message.from) writer.string(42, message.from);
}

export function readVmNameRequest(reader: Reader, end: number): VmNameRequest {
  let request: RequestId | null = null;
  let name: string = "";
  let acceptDataLoss: boolean = false;
  let uuid: string = "";
  let from: string = "";
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        request = reader.nested(readRequestId);
        break;
      case 18:
        name = reader.string("name");
        break;
      case 24:
        acceptDataLoss = reader.bool();
        break;
      case 34:
        uuid = reader.string("uuid");
        break;
      case 42:
        from = reader.string("from");
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { request, name, acceptDataLoss, uuid, from };
}

export interface VmStopRequest {
  readonly request: RequestId | null;
  readonly name: string;
  readonly force: boolean;
  readonly graceMs: number;
}

export function writeVmStopRequest(writer: Writer, message: Init<VmStopRequest>): void {
  if (message.request !== undefined && message.request !== null) writer.nested(10, writeRequestId, message.request);
  if (message.name) writer.string(18, message.name);
  if (message.force) writer.bool(24, message.force);
  if (message.graceMs) writer.uint(32, message.graceMs);
}

export function readVmStopRequest(reader: Reader, end: number): VmStopRequest {
  let request: RequestId | null = null;
  let name: string = "";
  let force: boolean = false;
  let graceMs: number = 0;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        request = reader.nested(readRequestId);
        break;
      case 18:
        name = reader.string("name");
        break;
      case 24:
        force = reader.bool();
        break;
      case 32:
        graceMs = reader.uint();
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { request, name, force, graceMs };
}

export interface VmMigrateRequest {
  readonly request: RequestId | null;
  readonly name: string;
  readonly to: string;
  readonly live: boolean;
}

export function writeVmMigrateRequest(writer: Writer, message: Init<VmMigrateRequest>): void {
  if (message.request !== undefined && message.request !== null) writer.nested(10, writeRequestId, message.request);
  if (message.name) writer.string(18, message.name);
  if (message.to) writer.string(26, message.to);
  if (message.live) writer.bool(32, message.live);
}

export function readVmMigrateRequest(reader: Reader, end: number): VmMigrateRequest {
  let request: RequestId | null = null;
  let name: string = "";
  let to: string = "";
  let live: boolean = false;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        request = reader.nested(readRequestId);
        break;
      case 18:
        name = reader.string("name");
        break;
      case 26:
        to = reader.string("to");
        break;
      case 32:
        live = reader.bool();
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { request, name, to, live };
}

export interface PlanMigrateRequest {
  readonly name: string;
}

export function writePlanMigrateRequest(writer: Writer, message: Init<PlanMigrateRequest>): void {
  if (message.name) writer.string(10, message.name);
}

export function readPlanMigrateRequest(reader: Reader, end: number): PlanMigrateRequest {
  let name: string = "";
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        name = reader.string("name");
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { name };
}

export interface MigratePlan {
  readonly refusal: string;
  readonly liveRefusal: string;
  readonly targets: readonly MigrateTarget[];
}

export function writeMigratePlan(writer: Writer, message: Init<MigratePlan>): void {
  if (message.refusal) writer.string(10, message.refusal);
  if (message.liveRefusal) writer.string(18, message.liveRefusal);
  for (const item of message.targets ?? []) writer.nested(26, writeMigrateTarget, item);
}

export function readMigratePlan(reader: Reader, end: number): MigratePlan {
  let refusal: string = "";
  let liveRefusal: string = "";
  let targets: MigrateTarget[] | undefined;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        refusal = reader.string("refusal");
        break;
      case 18:
        liveRefusal = reader.string("live_refusal");
        break;
      case 26:
        (targets ??= []).push(reader.nested(readMigrateTarget));
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { refusal, liveRefusal, targets: targets ?? none };
}

export interface MigrateTarget {
  readonly name: string;
  readonly refusal: string;
  readonly liveRefusal: string;
  readonly freeMemoryMib: number;
  readonly hasCopy: boolean;
}

export function writeMigrateTarget(writer: Writer, message: Init<MigrateTarget>): void {
  if (message.name) writer.string(10, message.name);
  if (message.refusal) writer.string(18, message.refusal);
  if (message.liveRefusal) writer.string(26, message.liveRefusal);
  if (message.freeMemoryMib) writer.uint(32, message.freeMemoryMib);
  if (message.hasCopy) writer.bool(40, message.hasCopy);
}

export function readMigrateTarget(reader: Reader, end: number): MigrateTarget {
  let name: string = "";
  let refusal: string = "";
  let liveRefusal: string = "";
  let freeMemoryMib: number = 0;
  let hasCopy: boolean = false;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        name = reader.string("name");
        break;
      case 18:
        refusal = reader.string("refusal");
        break;
      case 26:
        liveRefusal = reader.string("live_refusal");
        break;
      case 32:
        freeMemoryMib = reader.uint();
        break;
      case 40:
        hasCopy = reader.bool();
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { name, refusal, liveRefusal, freeMemoryMib, hasCopy };
}

export interface VmCarryRequest {
  readonly name: string;
  readonly uuid: string;
  readonly move: number;
  readonly clock: number;
}

export function writeVmCarryRequest(writer: Writer, message: Init<VmCarryRequest>): void {
  if (message.name) writer.string(10, message.name);
  if (message.uuid) writer.string(18, message.uuid);
  if (message.move) writer.uint(24, message.move);
  if (message.clock) writer.uint(32, message.clock);
}

export function readVmCarryRequest(reader: Reader, end: number): VmCarryRequest {
  let name: string = "";
  let uuid: string = "";
  let move: number = 0;
  let clock: number = 0;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        name = reader.string("name");
        break;
      case 18:
        uuid = reader.string("uuid");
        break;
      case 24:
        move = reader.uint();
        break;
      case 32:
        clock = reader.uint();
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { name, uuid, move, clock };
}

export interface VmDiskBytes {
  readonly move: VmCarryRequest | null;
  readonly data: Buffer;
}

export function writeVmDiskBytes(writer: Writer, message: Init<VmDiskBytes>): void {
  if (message.move !== undefined && message.move !== null) writer.nested(10, writeVmCarryRequest, message.move);
  if (message.data !== undefined && message.data.length > 0) writer.bytes(18, message.data);
}

export function readVmDiskBytes(reader: Reader, end: number): VmDiskBytes {
  let move: VmCarryRequest | null = null;
  let data: Buffer = noBytes;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        move = reader.nested(readVmCarryRequest);
        break;
      case 18:
        data = reader.bytes();
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { move, data };
}

export interface VmCarryChunk {
  readonly memory: Buffer;
  readonly sent: boolean;
  readonly clock: number;
  readonly stillMs: number;
  readonly comparedMs: number;
}

export function writeVmCarryChunk(writer: Writer, message: Init<VmCarryChunk>): void {
  if (message.memory !== undefined && message.memory.length > 0) writer.bytes(10, message.memory);
  if (message.sent) writer.bool(16, message.sent);
  if (message.clock) writer.uint(24, message.clock);
  if (message.stillMs) writer.uint(32, message.stillMs);
  if (message.comparedMs) writer.uint(320, message.comparedMs);
}

export function readVmCarryChunk(reader: Reader, end: number): VmCarryChunk {
  let memory: Buffer = noBytes;
  let sent: boolean = false;
  let clock: number = 0;
  let stillMs: number = 0;
  let comparedMs: number = 0;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        memory = reader.bytes();
        break;
      case 16:
        sent = reader.bool();
        break;
      case 24:
        clock = reader.uint();
        break;
      case 32:
        stillMs = reader.uint();
        break;
      case 320:
        comparedMs = reader.uint();
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { memory, sent, clock, stillMs, comparedMs };
}

export interface VmDiskRequest {
  readonly name: string;
  readonly uuid: string;
  readonly move: number;
  readonly first: number;
  readonly hashes: Buffer;
  readonly forSecondCopy: boolean;
}

export function writeVmDiskRequest(writer: Writer, message: Init<VmDiskRequest>): void {
  if (message.name) writer.string(10, message.name);
  if (message.uuid) writer.string(18, message.uuid);
  if (message.move) writer.uint(24, message.move);
  if (message.first) writer.uint(32, message.first);
  if (message.hashes !== undefined && message.hashes.length > 0) writer.bytes(42, message.hashes);
  if (message.forSecondCopy) writer.bool(80, message.forSecondCopy);
}

export function readVmDiskRequest(reader: Reader, end: number): VmDiskRequest {
  let name: string = "";
  let uuid: string = "";
  let move: number = 0;
  let first: number = 0;
  let hashes: Buffer = noBytes;
  let forSecondCopy: boolean = false;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        name = reader.string("name");
        break;
      case 18:
        uuid = reader.string("uuid");
        break;
      case 24:
        move = reader.uint();
        break;
      case 32:
        first = reader.uint();
        break;
      case 42:
        hashes = reader.bytes();
        break;
      case 80:
        forSecondCopy = reader.bool();
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { name, uuid, move, first, hashes, forSecondCopy };
}

export interface VmDiskPiece {
  readonly kind: string;
  readonly bytes: number;
  readonly place: number;
  readonly sha256: Buffer;
  readonly data: Buffer;
}

export function writeVmDiskPiece(writer: Writer, message: Init<VmDiskPiece>): void {
  if (message.kind) writer.string(10, message.kind);
  if (message.bytes) writer.uint(16, message.bytes);
  if (message.place) writer.uint(24, message.place);
  if (message.sha256 !== undefined && message.sha256.length > 0) writer.bytes(34, message.sha256);
  if (message.data !== undefined && message.data.length > 0) writer.bytes(42, message.data);
}

export function readVmDiskPiece(reader: Reader, end: number): VmDiskPiece {
  let kind: string = "";
  let bytes: number = 0;
  let place: number = 0;
  let sha256: Buffer = noBytes;
  let data: Buffer = noBytes;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        kind = reader.string("kind");
        break;
      case 16:
        bytes = reader.uint();
        break;
      case 24:
        place = reader.uint();
        break;
      case 34:
        sha256 = reader.bytes();
        break;
      case 42:
        data = reader.bytes();
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { kind, bytes, place, sha256, data };
}

export interface GrowDiskRequest {
  readonly request: RequestId | null;
  readonly name: string;
  readonly diskMib: number;
  readonly disk: string;
}

export function writeGrowDiskRequest(writer: Writer, message: Init<GrowDiskRequest>): void {
  if (message.request !== undefined && message.request !== null) writer.nested(10, writeRequestId, message.request);
  if (message.name) writer.string(18, message.name);
  if (message.diskMib) writer.uint(24, message.diskMib);
  if (message.disk) writer.string(34, message.disk);
}

export function readGrowDiskRequest(reader: Reader, end: number): GrowDiskRequest {
  let request: RequestId | null = null;
  let name: string = "";
  let diskMib: number = 0;
  let disk: string = "";
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        request = reader.nested(readRequestId);
        break;
      case 18:
        name = reader.string("name");
        break;
      case 24:
        diskMib = reader.uint();
        break;
      case 34:
        disk = reader.string("disk");
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { request, name, diskMib, disk };
}

export interface GrowDiskResponse {
  readonly index: number;
  readonly changed: boolean;
  readonly diskMib: number;
  readonly waitsFor: string;
}

export function writeGrowDiskResponse(writer: Writer, message: Init<GrowDiskResponse>): void {
  if (message.index) writer.uint(8, message.index);
  if (message.changed) writer.bool(16, message.changed);
  if (message.diskMib) writer.uint(24, message.diskMib);
  if (message.waitsFor) writer.string(34, message.waitsFor);
}

export function readGrowDiskResponse(reader: Reader, end: number): GrowDiskResponse {
  let index: number = 0;
  let changed: boolean = false;
  let diskMib: number = 0;
  let waitsFor: string = "";
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 8:
        index = reader.uint();
        break;
      case 16:
        changed = reader.bool();
        break;
      case 24:
        diskMib = reader.uint();
        break;
      case 34:
        waitsFor = reader.string("waits_for");
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { index, changed, diskMib, waitsFor };
}

export interface VmSetRequest {
  readonly request: RequestId | null;
  readonly name: string;
  readonly cpus: number;
  readonly memoryMib: number;
  readonly diskMib: number;
  readonly labels: readonly string[];
  readonly clearLabels: boolean;
  readonly restart: string;
  readonly restartLimit: number;
  readonly restartBackoffMs: number;
  readonly eject: boolean;
  readonly disk: string;
  readonly settings: readonly string[];
  readonly values: VmCreateRequest | null;
  readonly isService: boolean;
}

export function writeVmSetRequest(writer: Writer, message: Init<VmSetRequest>): void {
  if (message.request !== undefined && message.request !== null) writer.nested(10, writeRequestId, message.request);
  if (message.name) writer.string(18, message.name);
  if (message.cpus) writer.uint(24, message.cpus);
  if (message.memoryMib) writer.uint(32, message.memoryMib);
  if (message.diskMib) writer.uint(40, message.diskMib);
  for (const item of message.labels ?? []) writer.string(50, item);
  if (message.clearLabels) writer.bool(56, message.clearLabels);
  if (message.restart) writer.string(66, message.restart);
  if (message.restartLimit) writer.uint(72, message.restartLimit);
  if (message.restartBackoffMs) writer.uint(80, message.restartBackoffMs);
  if (message.eject) writer.bool(88, message.eject);
  if (message.disk) writer.string(162, message.disk);
  for (const item of message.settings ?? []) writer.string(170, item);
  if (message.values !== undefined && message.values !== null) writer.nested(178, writeVmCreateRequest, message.values);
  if (message.isService) writer.bool(184, message.isService);
}

export function readVmSetRequest(reader: Reader, end: number): VmSetRequest {
  let request: RequestId | null = null;
  let name: string = "";
  let cpus: number = 0;
  let memoryMib: number = 0;
  let diskMib: number = 0;
  let labels: string[] | undefined;
  let clearLabels: boolean = false;
  let restart: string = "";
  let restartLimit: number = 0;
  let restartBackoffMs: number = 0;
  let eject: boolean = false;
  let disk: string = "";
  let settings: string[] | undefined;
  let values: VmCreateRequest | null = null;
  let isService: boolean = false;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        request = reader.nested(readRequestId);
        break;
      case 18:
        name = reader.string("name");
        break;
      case 24:
        cpus = reader.uint();
        break;
      case 32:
        memoryMib = reader.uint();
        break;
      case 40:
        diskMib = reader.uint();
        break;
      case 50:
        (labels ??= []).push(reader.string("labels"));
        break;
      case 56:
        clearLabels = reader.bool();
        break;
      case 66:
        restart = reader.string("restart");
        break;
      case 72:
        restartLimit = reader.uint();
        break;
      case 80:
        restartBackoffMs = reader.uint();
        break;
      case 88:
        eject = reader.bool();
        break;
      case 162:
        disk = reader.string("disk");
        break;
      case 170:
        (settings ??= []).push(reader.string("settings"));
        break;
      case 178:
        values = reader.nested(readVmCreateRequest);
        break;
      case 184:
        isService = reader.bool();
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { request, name, cpus, memoryMib, diskMib, labels: labels ?? none, clearLabels, restart, restartLimit, restartBackoffMs, eject, disk, settings: settings ?? none, values, isService };
}

export interface VmSetResponse {
  readonly index: number;
  readonly changed: boolean;
  readonly cpus: number;
  readonly memoryMib: number;
  readonly diskMib: number;
  readonly labels: readonly string[];
  readonly restart: string;
  readonly cpusWait: boolean;
  readonly memoryWaits: boolean;
  readonly diskWaitsFor: string;
  readonly settings: readonly string[];
  readonly nextStart: readonly string[];
  readonly notes: readonly string[];
}

export function writeVmSetResponse(writer: Writer, message: Init<VmSetResponse>): void {
  if (message.index) writer.uint(8, message.index);
  if (message.changed) writer.bool(16, message.changed);
  if (message.cpus) writer.uint(24, message.cpus);
  if (message.memoryMib) writer.uint(32, message.memoryMib);
  if (message.diskMib) writer.uint(40, message.diskMib);
  for (const item of message.labels ?? []) writer.string(50, item);
  if (message.restart) writer.string(58, message.restart);
  if (message.cpusWait) writer.bool(64, message.cpusWait);
  if (message.memoryWaits) writer.bool(72, message.memoryWaits);
  if (message.diskWaitsFor) writer.string(82, message.diskWaitsFor);
  for (const item of message.settings ?? []) writer.string(90, item);
  for (const item of message.nextStart ?? []) writer.string(98, item);
  for (const item of message.notes ?? []) writer.string(106, item);
}

export function readVmSetResponse(reader: Reader, end: number): VmSetResponse {
  let index: number = 0;
  let changed: boolean = false;
  let cpus: number = 0;
  let memoryMib: number = 0;
  let diskMib: number = 0;
  let labels: string[] | undefined;
  let restart: string = "";
  let cpusWait: boolean = false;
  let memoryWaits: boolean = false;
  let diskWaitsFor: string = "";
  let settings: string[] | undefined;
  let nextStart: string[] | undefined;
  let notes: string[] | undefined;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 8:
        index = reader.uint();
        break;
      case 16:
        changed = reader.bool();
        break;
      case 24:
        cpus = reader.uint();
        break;
      case 32:
        memoryMib = reader.uint();
        break;
      case 40:
        diskMib = reader.uint();
        break;
      case 50:
        (labels ??= []).push(reader.string("labels"));
        break;
      case 58:
        restart = reader.string("restart");
        break;
      case 64:
        cpusWait = reader.bool();
        break;
      case 72:
        memoryWaits = reader.bool();
        break;
      case 82:
        diskWaitsFor = reader.string("disk_waits_for");
        break;
      case 90:
        (settings ??= []).push(reader.string("settings"));
        break;
      case 98:
        (nextStart ??= []).push(reader.string("next_start"));
        break;
      case 106:
        (notes ??= []).push(reader.string("notes"));
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { index, changed, cpus, memoryMib, diskMib, labels: labels ?? none, restart, cpusWait, memoryWaits, diskWaitsFor, settings: settings ?? none, nextStart: nextStart ?? none, notes: notes ?? none };
}

export interface VmRenameRequest {
  readonly request: RequestId | null;
  readonly name: string;
  readonly newName: string;
}

export function writeVmRenameRequest(writer: Writer, message: Init<VmRenameRequest>): void {
  if (message.request !== undefined && message.request !== null) writer.nested(10, writeRequestId, message.request);
  if (message.name) writer.string(18, message.name);
  if (message.newName) writer.string(26, message.newName);
}

export function readVmRenameRequest(reader: Reader, end: number): VmRenameRequest {
  let request: RequestId | null = null;
  let name: string = "";
  let newName: string = "";
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        request = reader.nested(readRequestId);
        break;
      case 18:
        name = reader.string("name");
        break;
      case 26:
        newName = reader.string("new_name");
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { request, name, newName };
}

export interface VolumeCreateRequest {
  readonly request: RequestId | null;
  readonly vm: string;
  readonly disk: NewDisk | null;
}

export function writeVolumeCreateRequest(writer: Writer, message: Init<VolumeCreateRequest>): void {
  if (message.request !== undefined && message.request !== null) writer.nested(10, writeRequestId, message.request);
  if (message.vm) writer.string(18, message.vm);
  if (message.disk !== undefined && message.disk !== null) writer.nested(26, writeNewDisk, message.disk);
}

export function readVolumeCreateRequest(reader: Reader, end: number): VolumeCreateRequest {
  let request: RequestId | null = null;
  let vm: string = "";
  let disk: NewDisk | null = null;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        request = reader.nested(readRequestId);
        break;
      case 18:
        vm = reader.string("vm");
        break;
      case 26:
        disk = reader.nested(readNewDisk);
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { request, vm, disk };
}

export interface VolumeCreateResponse {
  readonly index: number;
  readonly runs: boolean;
  readonly waitsFor: string;
}

export function writeVolumeCreateResponse(writer: Writer, message: Init<VolumeCreateResponse>): void {
  if (message.index) writer.uint(8, message.index);
  if (message.runs) writer.bool(16, message.runs);
  if (message.waitsFor) writer.string(26, message.waitsFor);
}

export function readVolumeCreateResponse(reader: Reader, end: number): VolumeCreateResponse {
  let index: number = 0;
  let runs: boolean = false;
  let waitsFor: string = "";
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 8:
        index = reader.uint();
        break;
      case 16:
        runs = reader.bool();
        break;
      case 26:
        waitsFor = reader.string("waits_for");
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { index, runs, waitsFor };
}

export interface VolumeChangeRequest {
  readonly request: RequestId | null;
  readonly vm: string;
  readonly disk: string;
}

export function writeVolumeChangeRequest(writer: Writer, message: Init<VolumeChangeRequest>): void {
  if (message.request !== undefined && message.request !== null) writer.nested(10, writeRequestId, message.request);
  if (message.vm) writer.string(18, message.vm);
  if (message.disk) writer.string(26, message.disk);
}

export function readVolumeChangeRequest(reader: Reader, end: number): VolumeChangeRequest {
  let request: RequestId | null = null;
  let vm: string = "";
  let disk: string = "";
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        request = reader.nested(readRequestId);
        break;
      case 18:
        vm = reader.string("vm");
        break;
      case 26:
        disk = reader.string("disk");
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { request, vm, disk };
}

export interface VolumeChangeResponse {
  readonly index: number;
  readonly changed: boolean;
  readonly waitsFor: string;
}

export function writeVolumeChangeResponse(writer: Writer, message: Init<VolumeChangeResponse>): void {
  if (message.index) writer.uint(8, message.index);
  if (message.changed) writer.bool(16, message.changed);
  if (message.waitsFor) writer.string(26, message.waitsFor);
}

export function readVolumeChangeResponse(reader: Reader, end: number): VolumeChangeResponse {
  let index: number = 0;
  let changed: boolean = false;
  let waitsFor: string = "";
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 8:
        index = reader.uint();
        break;
      case 16:
        changed = reader.bool();
        break;
      case 26:
        waitsFor = reader.string("waits_for");
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { index, changed, waitsFor };
}

export interface ExtendDiskRequest {
  readonly name: string;
  readonly uuid: string;
}

export function writeExtendDiskRequest(writer: Writer, message: Init<ExtendDiskRequest>): void {
  if (message.name) writer.string(10, message.name);
  if (message.uuid) writer.string(18, message.uuid);
}

export function readExtendDiskRequest(reader: Reader, end: number): ExtendDiskRequest {
  let name: string = "";
  let uuid: string = "";
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        name = reader.string("name");
        break;
      case 18:
        uuid = reader.string("uuid");
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { name, uuid };
}

export interface ExtendDiskResponse {
  readonly waitsFor: string;
  readonly disks: readonly string[];
}

export function writeExtendDiskResponse(writer: Writer, message: Init<ExtendDiskResponse>): void {
  if (message.waitsFor) writer.string(10, message.waitsFor);
  for (const item of message.disks ?? []) writer.string(18, item);
}

export function readExtendDiskResponse(reader: Reader, end: number): ExtendDiskResponse {
  let waitsFor: string = "";
  let disks: string[] | undefined;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        waitsFor = reader.string("waits_for");
        break;
      case 18:
        (disks ??= []).push(reader.string("disks"));
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { waitsFor, disks: disks ?? none };
}

export interface LinkCopyRequest {
  readonly step: string;
  readonly uuid: string;
  readonly owner: string;
  readonly since: number;
  readonly bytes: number;
  readonly usedBytes: number;
  readonly link: string;
  readonly base: string;
  readonly isNew: boolean;
  readonly places: readonly number[];
  readonly padding: Buffer;
}

export function writeLinkCopyRequest(writer: Writer, message: Init<LinkCopyRequest>): void {
  if (message.step) writer.string(10, message.step);
  if (message.uuid) writer.string(18, message.uuid);
  if (message.owner) writer.string(26, message.owner);
  if (message.since) writer.uint(32, message.since);
  if (message.bytes) writer.uint(40, message.bytes);
  if (message.usedBytes) writer.uint(48, message.usedBytes);
  if (message.link) writer.string(58, message.link);
  if (message.base) writer.string(66, message.base);
  if (message.isNew) writer.bool(72, message.isNew);
  for (const item of message.places ?? []) writer.uint(80, item);
  if (message.padding !== undefined && message.padding.length > 0) writer.bytes(90, message.padding);
}

export function readLinkCopyRequest(reader: Reader, end: number): LinkCopyRequest {
  let step: string = "";
  let uuid: string = "";
  let owner: string = "";
  let since: number = 0;
  let bytes: number = 0;
  let usedBytes: number = 0;
  let link: string = "";
  let base: string = "";
  let isNew: boolean = false;
  let places: number[] | undefined;
  let padding: Buffer = noBytes;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        step = reader.string("step");
        break;
      case 18:
        uuid = reader.string("uuid");
        break;
      case 26:
        owner = reader.string("owner");
        break;
      case 32:
        since = reader.uint();
        break;
      case 40:
        bytes = reader.uint();
        break;
      case 48:
        usedBytes = reader.uint();
        break;
      case 58:
        link = reader.string("link");
        break;
      case 66:
        base = reader.string("base");
        break;
      case 72:
        isNew = reader.bool();
        break;
      case 80:
        (places ??= []).push(reader.uint());
        break;
      case 90:
        padding = reader.bytes();
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { step, uuid, owner, since, bytes, usedBytes, link, base, isNew, places: places ?? none, padding };
}

export interface LinkCopyResponse {
  readonly link: string;
  readonly port: number;
  readonly key: Buffer;
  readonly base: string;
  readonly hashes: Buffer;
  readonly bytes: number;
  readonly snapshot: string;
}

export function writeLinkCopyResponse(writer: Writer, message: Init<LinkCopyResponse>): void {
  if (message.link) writer.string(10, message.link);
  if (message.port) writer.uint(16, message.port);
  if (message.key !== undefined && message.key.length > 0) writer.bytes(26, message.key);
  if (message.base) writer.string(34, message.base);
  if (message.hashes !== undefined && message.hashes.length > 0) writer.bytes(42, message.hashes);
  if (message.bytes) writer.uint(48, message.bytes);
  if (message.snapshot) writer.string(58, message.snapshot);
}

export function readLinkCopyResponse(reader: Reader, end: number): LinkCopyResponse {
  let link: string = "";
  let port: number = 0;
  let key: Buffer = noBytes;
  let base: string = "";
  let hashes: Buffer = noBytes;
  let bytes: number = 0;
  let snapshot: string = "";
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        link = reader.string("link");
        break;
      case 16:
        port = reader.uint();
        break;
      case 26:
        key = reader.bytes();
        break;
      case 34:
        base = reader.string("base");
        break;
      case 42:
        hashes = reader.bytes();
        break;
      case 48:
        bytes = reader.uint();
        break;
      case 58:
        snapshot = reader.string("snapshot");
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { link, port, key, base, hashes, bytes, snapshot };
}

export interface SnapshotListRequest {
  readonly name: string;
}

export function writeSnapshotListRequest(writer: Writer, message: Init<SnapshotListRequest>): void {
  if (message.name) writer.string(10, message.name);
}

export function readSnapshotListRequest(reader: Reader, end: number): SnapshotListRequest {
  let name: string = "";
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        name = reader.string("name");
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { name };
}

export interface SnapshotListResponse {
  readonly nodeId: string;
  readonly nodeName: string;
  readonly snapshots: readonly SnapshotView[];
  readonly unreachable: readonly UnreachableWorker[];
}

export function writeSnapshotListResponse(writer: Writer, message: Init<SnapshotListResponse>): void {
  if (message.nodeId) writer.string(10, message.nodeId);
  if (message.nodeName) writer.string(18, message.nodeName);
  for (const item of message.snapshots ?? []) writer.nested(26, writeSnapshotView, item);
  for (const item of message.unreachable ?? []) writer.nested(34, writeUnreachableWorker, item);
}

export function readSnapshotListResponse(reader: Reader, end: number): SnapshotListResponse {
  let nodeId: string = "";
  let nodeName: string = "";
  let snapshots: SnapshotView[] | undefined;
  let unreachable: UnreachableWorker[] | undefined;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        nodeId = reader.string("node_id");
        break;
      case 18:
        nodeName = reader.string("node_name");
        break;
      case 26:
        (snapshots ??= []).push(reader.nested(readSnapshotView));
        break;
      case 34:
        (unreachable ??= []).push(reader.nested(readUnreachableWorker));
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { nodeId, nodeName, snapshots: snapshots ?? none, unreachable: unreachable ?? none };
}

export interface UnreachableWorker {
  readonly nodeId: string;
  readonly nodeName: string;
  readonly reason: string;
  readonly snapshots: readonly string[];
}

export function writeUnreachableWorker(writer: Writer, message: Init<UnreachableWorker>): void {
  if (message.nodeId) writer.string(10, message.nodeId);
  if (message.nodeName) writer.string(18, message.nodeName);
  if (message.reason) writer.string(26, message.reason);
  for (const item of message.snapshots ?? []) writer.string(34, item);
}

export function readUnreachableWorker(reader: Reader, end: number): UnreachableWorker {
  let nodeId: string = "";
  let nodeName: string = "";
  let reason: string = "";
  let snapshots: string[] | undefined;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        nodeId = reader.string("node_id");
        break;
      case 18:
        nodeName = reader.string("node_name");
        break;
      case 26:
        reason = reader.string("reason");
        break;
      case 34:
        (snapshots ??= []).push(reader.string("snapshots"));
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { nodeId, nodeName, reason, snapshots: snapshots ?? none };
}

export interface SnapshotView {
  readonly snapshot: string;
  readonly createdMs: number;
  readonly bytes: number;
  readonly usedBytes: number;
  readonly nodeId: string;
  readonly nodeName: string;
  readonly description: string;
  readonly deletedDisks: readonly string[];
  readonly newerDisks: readonly string[];
  readonly restoredNames: readonly string[];
}

export function writeSnapshotView(writer: Writer, message: Init<SnapshotView>): void {
  if (message.snapshot) writer.string(10, message.snapshot);
  if (message.createdMs) writer.uint(16, message.createdMs);
  if (message.bytes) writer.uint(24, message.bytes);
  if (message.usedBytes) writer.uint(32, message.usedBytes);
  if (message.nodeId) writer.string(42, message.nodeId);
  if (message.nodeName) writer.string(50, message.nodeName);
  if (message.description) writer.string(58, message.description);
  for (const item of message.deletedDisks ?? []) writer.string(66, item);
  for (const item of message.newerDisks ?? []) writer.string(74, item);
  for (const item of message.restoredNames ?? []) writer.string(82, item);
}

export function readSnapshotView(reader: Reader, end: number): SnapshotView {
  let snapshot: string = "";
  let createdMs: number = 0;
  let bytes: number = 0;
  let usedBytes: number = 0;
  let nodeId: string = "";
  let nodeName: string = "";
  let description: string = "";
  let deletedDisks: string[] | undefined;
  let newerDisks: string[] | undefined;
  let restoredNames: string[] | undefined;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        snapshot = reader.string("snapshot");
        break;
      case 16:
        createdMs = reader.uint();
        break;
      case 24:
        bytes = reader.uint();
        break;
      case 32:
        usedBytes = reader.uint();
        break;
      case 42:
        nodeId = reader.string("node_id");
        break;
      case 50:
        nodeName = reader.string("node_name");
        break;
      case 58:
        description = reader.string("description");
        break;
      case 66:
        (deletedDisks ??= []).push(reader.string("deleted_disks"));
        break;
      case 74:
        (newerDisks ??= []).push(reader.string("newer_disks"));
        break;
      case 82:
        (restoredNames ??= []).push(reader.string("restored_names"));
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { snapshot, createdMs, bytes, usedBytes, nodeId, nodeName, description, deletedDisks: deletedDisks ?? none, newerDisks: newerDisks ?? none, restoredNames: restoredNames ?? none };
}

export interface LocalSnapshotRequest {
  readonly uuid: string;
  readonly snapshot: string;
  readonly createdMs: number;
  readonly first: number;
  readonly hashes: Buffer;
}

export function writeLocalSnapshotRequest(writer: Writer, message: Init<LocalSnapshotRequest>): void {
  if (message.uuid) writer.string(10, message.uuid);
  if (message.snapshot) writer.string(18, message.snapshot);
  if (message.createdMs) writer.uint(24, message.createdMs);
  if (message.first) writer.uint(32, message.first);
  if (message.hashes !== undefined && message.hashes.length > 0) writer.bytes(42, message.hashes);
}

export function readLocalSnapshotRequest(reader: Reader, end: number): LocalSnapshotRequest {
  let uuid: string = "";
  let snapshot: string = "";
  let createdMs: number = 0;
  let first: number = 0;
  let hashes: Buffer = noBytes;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        uuid = reader.string("uuid");
        break;
      case 18:
        snapshot = reader.string("snapshot");
        break;
      case 24:
        createdMs = reader.uint();
        break;
      case 32:
        first = reader.uint();
        break;
      case 42:
        hashes = reader.bytes();
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { uuid, snapshot, createdMs, first, hashes };
}

export type LocalSnapshotDeleted = Readonly<Record<string, never>>;

export function writeLocalSnapshotDeleted(_writer: Writer, _message: Init<LocalSnapshotDeleted>): void {
}

export function readLocalSnapshotDeleted(reader: Reader, end: number): LocalSnapshotDeleted {
  while (reader.at < end) {
    reader.unknown(reader.uint());
  }
  reader.ended(end);
  return {};
}

export interface SnapshotRequest {
  readonly name: string;
  readonly snapshot: string;
  readonly action: string;
}

export function writeSnapshotRequest(writer: Writer, message: Init<SnapshotRequest>): void {
  if (message.name) writer.string(10, message.name);
  if (message.snapshot) writer.string(18, message.snapshot);
  if (message.action) writer.string(26, message.action);
}

export function readSnapshotRequest(reader: Reader, end: number): SnapshotRequest {
  let name: string = "";
  let snapshot: string = "";
  let action: string = "";
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        name = reader.string("name");
        break;
      case 18:
        snapshot = reader.string("snapshot");
        break;
      case 26:
        action = reader.string("action");
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { name, snapshot, action };
}

export interface SnapshotProgress {
  readonly bytes: number;
  readonly total: number;
  readonly done: boolean;
  readonly frozen: boolean;
  readonly warning: string;
  readonly former: string;
}

export function writeSnapshotProgress(writer: Writer, message: Init<SnapshotProgress>): void {
  if (message.bytes) writer.uint(8, message.bytes);
  if (message.total) writer.uint(16, message.total);
  if (message.done) writer.bool(24, message.done);
  if (message.frozen) writer.bool(32, message.frozen);
  if (message.warning) writer.string(42, message.warning);
  if (message.former) writer.string(50, message.former);
}

export function readSnapshotProgress(reader: Reader, end: number): SnapshotProgress {
  let bytes: number = 0;
  let total: number = 0;
  let done: boolean = false;
  let frozen: boolean = false;
  let warning: string = "";
  let former: string = "";
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 8:
        bytes = reader.uint();
        break;
      case 16:
        total = reader.uint();
        break;
      case 24:
        done = reader.bool();
        break;
      case 32:
        frozen = reader.bool();
        break;
      case 42:
        warning = reader.string("warning");
        break;
      case 50:
        former = reader.string("former");
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { bytes, total, done, frozen, warning, former };
}

export interface HoldDiskRequest {
  readonly name: string;
  readonly node: string;
  readonly series: string;
  readonly since: string;
  readonly snapshot: string;
}

export function writeHoldDiskRequest(writer: Writer, message: Init<HoldDiskRequest>): void {
  if (message.name) writer.string(10, message.name);
  if (message.node) writer.string(18, message.node);
  if (message.series) writer.string(26, message.series);
  if (message.since) writer.string(34, message.since);
  if (message.snapshot) writer.string(42, message.snapshot);
}

export function readHoldDiskRequest(reader: Reader, end: number): HoldDiskRequest {
  let name: string = "";
  let node: string = "";
  let series: string = "";
  let since: string = "";
  let snapshot: string = "";
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        name = reader.string("name");
        break;
      case 18:
        node = reader.string("node");
        break;
      case 26:
        series = reader.string("series");
        break;
      case 34:
        since = reader.string("since");
        break;
      case 42:
        snapshot = reader.string("snapshot");
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { name, node, series, since, snapshot };
}

export interface HeldDisk {
  readonly id: string;
  readonly nodeId: string;
  readonly bytes: number;
  readonly uuid: string;
  readonly spec: string;
  readonly frozen: boolean;
  readonly warning: string;
  readonly shares: boolean;
  readonly since: string;
  readonly changed: Buffer;
  readonly snapshot: string;
}

export function writeHeldDisk(writer: Writer, message: Init<HeldDisk>): void {
  if (message.id) writer.string(10, message.id);
  if (message.nodeId) writer.string(18, message.nodeId);
  if (message.bytes) writer.uint(24, message.bytes);
  if (message.uuid) writer.string(34, message.uuid);
  if (message.spec) writer.string(42, message.spec);
  if (message.frozen) writer.bool(48, message.frozen);
  if (message.warning) writer.string(58, message.warning);
  if (message.shares) writer.bool(64, message.shares);
  if (message.since) writer.string(74, message.since);
  if (message.changed !== undefined && message.changed.length > 0) writer.bytes(82, message.changed);
  if (message.snapshot) writer.string(90, message.snapshot);
}

export function readHeldDisk(reader: Reader, end: number): HeldDisk {
  let id: string = "";
  let nodeId: string = "";
  let bytes: number = 0;
  let uuid: string = "";
  let spec: string = "";
  let frozen: boolean = false;
  let warning: string = "";
  let shares: boolean = false;
  let since: string = "";
  let changed: Buffer = noBytes;
  let snapshot: string = "";
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        id = reader.string("id");
        break;
      case 18:
        nodeId = reader.string("node_id");
        break;
      case 24:
        bytes = reader.uint();
        break;
      case 34:
        uuid = reader.string("uuid");
        break;
      case 42:
        spec = reader.string("spec");
        break;
      case 48:
        frozen = reader.bool();
        break;
      case 58:
        warning = reader.string("warning");
        break;
      case 64:
        shares = reader.bool();
        break;
      case 74:
        since = reader.string("since");
        break;
      case 82:
        changed = reader.bytes();
        break;
      case 90:
        snapshot = reader.string("snapshot");
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { id, nodeId, bytes, uuid, spec, frozen, warning, shares, since, changed, snapshot };
}

export interface HeldDiskRequest {
  readonly id: string;
  readonly nodeId: string;
  readonly first: number;
  readonly hashes: Buffer;
}

export function writeHeldDiskRequest(writer: Writer, message: Init<HeldDiskRequest>): void {
  if (message.id) writer.string(10, message.id);
  if (message.nodeId) writer.string(18, message.nodeId);
  if (message.first) writer.uint(24, message.first);
  if (message.hashes !== undefined && message.hashes.length > 0) writer.bytes(34, message.hashes);
}

export function readHeldDiskRequest(reader: Reader, end: number): HeldDiskRequest {
  let id: string = "";
  let nodeId: string = "";
  let first: number = 0;
  let hashes: Buffer = noBytes;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        id = reader.string("id");
        break;
      case 18:
        nodeId = reader.string("node_id");
        break;
      case 24:
        first = reader.uint();
        break;
      case 34:
        hashes = reader.bytes();
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { id, nodeId, first, hashes };
}

export interface ReceiveDiskRequest {
  readonly spec: string;
  readonly node: string;
  readonly bytes: number;
  readonly dataBytes: number;
  readonly like: string;
  readonly likeNodeId: string;
  readonly copies: boolean;
  readonly replaces: boolean;
}

export function writeReceiveDiskRequest(writer: Writer, message: Init<ReceiveDiskRequest>): void {
  if (message.spec) writer.string(10, message.spec);
  if (message.node) writer.string(18, message.node);
  if (message.bytes) writer.uint(24, message.bytes);
  if (message.dataBytes) writer.uint(32, message.dataBytes);
  if (message.like) writer.string(42, message.like);
  if (message.likeNodeId) writer.string(50, message.likeNodeId);
  if (message.copies) writer.bool(56, message.copies);
  if (message.replaces) writer.bool(64, message.replaces);
}

export function readReceiveDiskRequest(reader: Reader, end: number): ReceiveDiskRequest {
  let spec: string = "";
  let node: string = "";
  let bytes: number = 0;
  let dataBytes: number = 0;
  let like: string = "";
  let likeNodeId: string = "";
  let copies: boolean = false;
  let replaces: boolean = false;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        spec = reader.string("spec");
        break;
      case 18:
        node = reader.string("node");
        break;
      case 24:
        bytes = reader.uint();
        break;
      case 32:
        dataBytes = reader.uint();
        break;
      case 42:
        like = reader.string("like");
        break;
      case 50:
        likeNodeId = reader.string("like_node_id");
        break;
      case 56:
        copies = reader.bool();
        break;
      case 64:
        replaces = reader.bool();
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { spec, node, bytes, dataBytes, like, likeNodeId, copies, replaces };
}

export interface IncomingDisk {
  readonly uuid: string;
  readonly nodeId: string;
  readonly shared: boolean;
  readonly copied: number;
}

export function writeIncomingDisk(writer: Writer, message: Init<IncomingDisk>): void {
  if (message.uuid) writer.string(10, message.uuid);
  if (message.nodeId) writer.string(18, message.nodeId);
  if (message.shared) writer.bool(24, message.shared);
  if (message.copied) writer.uint(32, message.copied);
}

export function readIncomingDisk(reader: Reader, end: number): IncomingDisk {
  let uuid: string = "";
  let nodeId: string = "";
  let shared: boolean = false;
  let copied: number = 0;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        uuid = reader.string("uuid");
        break;
      case 18:
        nodeId = reader.string("node_id");
        break;
      case 24:
        shared = reader.bool();
        break;
      case 32:
        copied = reader.uint();
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { uuid, nodeId, shared, copied };
}

export interface DiskChunk {
  readonly uuid: string;
  readonly nodeId: string;
  readonly place: number;
  readonly sha256: Buffer;
  readonly data: Buffer;
}

export function writeDiskChunk(writer: Writer, message: Init<DiskChunk>): void {
  if (message.uuid) writer.string(10, message.uuid);
  if (message.nodeId) writer.string(18, message.nodeId);
  if (message.place) writer.uint(24, message.place);
  if (message.sha256 !== undefined && message.sha256.length > 0) writer.bytes(34, message.sha256);
  if (message.data !== undefined && message.data.length > 0) writer.bytes(42, message.data);
}

export function readDiskChunk(reader: Reader, end: number): DiskChunk {
  let uuid: string = "";
  let nodeId: string = "";
  let place: number = 0;
  let sha256: Buffer = noBytes;
  let data: Buffer = noBytes;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        uuid = reader.string("uuid");
        break;
      case 18:
        nodeId = reader.string("node_id");
        break;
      case 24:
        place = reader.uint();
        break;
      case 34:
        sha256 = reader.bytes();
        break;
      case 42:
        data = reader.bytes();
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { uuid, nodeId, place, sha256, data };
}

export type DiskChunkWritten = Readonly<Record<string, never>>;

export function writeDiskChunkWritten(_writer: Writer, _message: Init<DiskChunkWritten>): void {
}

export function readDiskChunkWritten(reader: Reader, end: number): DiskChunkWritten {
  while (reader.at < end) {
    reader.unknown(reader.uint());
  }
  reader.ended(end);
  return {};
}

export interface VmRestoreRequest {
  readonly request: RequestId | null;
  readonly spec: string;
  readonly uuid: string;
  readonly nodeId: string;
  readonly bytes: number;
  readonly chunks: number;
  readonly start: boolean;
  readonly bindsDisk: boolean;
  readonly choosesStopTimeout: boolean;
}

export function writeVmRestoreRequest(writer: Writer, message: Init<VmRestoreRequest>): void {
  if (message.request !== undefined && message.request !== null) writer.nested(10, writeRequestId, message.request);
  if (message.spec) writer.string(18, message.spec);
  if (message.uuid) writer.string(26, message.uuid);
  if (message.nodeId) writer.string(34, message.nodeId);
  if (message.bytes) writer.uint(40, message.bytes);
  if (message.chunks) writer.uint(48, message.chunks);
  if (message.start) writer.bool(56, message.start);
  if (message.bindsDisk) writer.bool(64, message.bindsDisk);
  if (message.choosesStopTimeout) writer.bool(72, message.choosesStopTimeout);
}

export function readVmRestoreRequest(reader: Reader, end: number): VmRestoreRequest {
  let request: RequestId | null = null;
  let spec: string = "";
  let uuid: string = "";
  let nodeId: string = "";
  let bytes: number = 0;
  let chunks: number = 0;
  let start: boolean = false;
  let bindsDisk: boolean = false;
  let choosesStopTimeout: boolean = false;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        request = reader.nested(readRequestId);
        break;
      case 18:
        spec = reader.string("spec");
        break;
      case 26:
        uuid = reader.string("uuid");
        break;
      case 34:
        nodeId = reader.string("node_id");
        break;
      case 40:
        bytes = reader.uint();
        break;
      case 48:
        chunks = reader.uint();
        break;
      case 56:
        start = reader.bool();
        break;
      case 64:
        bindsDisk = reader.bool();
        break;
      case 72:
        choosesStopTimeout = reader.bool();
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { request, spec, uuid, nodeId, bytes, chunks, start, bindsDisk, choosesStopTimeout };
}

export interface ReplaceDiskRequest {
  readonly name: string;
  readonly spec: string;
  readonly savedUuid: string;
  readonly layout: string;
  readonly uuid: string;
  readonly chunks: number;
}

export function writeReplaceDiskRequest(writer: Writer, message: Init<ReplaceDiskRequest>): void {
  if (message.name) writer.string(10, message.name);
  if (message.spec) writer.string(18, message.spec);
  if (message.savedUuid) writer.string(26, message.savedUuid);
  if (message.layout) writer.string(34, message.layout);
  if (message.uuid) writer.string(42, message.uuid);
  if (message.chunks) writer.uint(48, message.chunks);
}

export function readReplaceDiskRequest(reader: Reader, end: number): ReplaceDiskRequest {
  let name: string = "";
  let spec: string = "";
  let savedUuid: string = "";
  let layout: string = "";
  let uuid: string = "";
  let chunks: number = 0;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        name = reader.string("name");
        break;
      case 18:
        spec = reader.string("spec");
        break;
      case 26:
        savedUuid = reader.string("saved_uuid");
        break;
      case 34:
        layout = reader.string("layout");
        break;
      case 42:
        uuid = reader.string("uuid");
        break;
      case 48:
        chunks = reader.uint();
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { name, spec, savedUuid, layout, uuid, chunks };
}

export interface ReplaceDiskResponse {
  readonly nodeId: string;
  readonly layout: string;
  readonly former: string;
}

export function writeReplaceDiskResponse(writer: Writer, message: Init<ReplaceDiskResponse>): void {
  if (message.nodeId) writer.string(10, message.nodeId);
  if (message.layout) writer.string(18, message.layout);
  if (message.former) writer.string(26, message.former);
}

export function readReplaceDiskResponse(reader: Reader, end: number): ReplaceDiskResponse {
  let nodeId: string = "";
  let layout: string = "";
  let former: string = "";
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        nodeId = reader.string("node_id");
        break;
      case 18:
        layout = reader.string("layout");
        break;
      case 26:
        former = reader.string("former");
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { nodeId, layout, former };
}

export interface VolumeListRequest {
  readonly read: Read | null;
  readonly after: string | null;
}

export function writeVolumeListRequest(writer: Writer, message: Init<VolumeListRequest>): void {
  if (message.read !== undefined && message.read !== null) writer.nested(10, writeRead, message.read);
  if (message.after !== undefined && message.after !== null) writer.string(18, message.after);
}

export function readVolumeListRequest(reader: Reader, end: number): VolumeListRequest {
  let read: Read | null = null;
  let after: string | null = null;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        read = reader.nested(readRead);
        break;
      case 18:
        after = reader.string("after");
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { read, after };
}

export interface VolumeListResponse {
  readonly freshness: Freshness | null;
  readonly volumes: readonly VolumeView[];
  readonly truncated: boolean;
}

export function writeVolumeListResponse(writer: Writer, message: Init<VolumeListResponse>): void {
  if (message.freshness !== undefined && message.freshness !== null) writer.nested(10, writeFreshness, message.freshness);
  for (const item of message.volumes ?? []) writer.nested(18, writeVolumeView, item);
  if (message.truncated) writer.bool(24, message.truncated);
}

export function readVolumeListResponse(reader: Reader, end: number): VolumeListResponse {
  let freshness: Freshness | null = null;
  let volumes: VolumeView[] | undefined;
  let truncated: boolean = false;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        freshness = reader.nested(readFreshness);
        break;
      case 18:
        (volumes ??= []).push(reader.nested(readVolumeView));
        break;
      case 24:
        truncated = reader.bool();
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { freshness, volumes: volumes ?? none, truncated };
}

export interface VolumeView {
  readonly vm: string;
  readonly uuid: string;
  readonly nodeId: string;
  readonly nodeName: string;
  readonly diskMib: number;
  readonly state: string;
}

export function writeVolumeView(writer: Writer, message: Init<VolumeView>): void {
  if (message.vm) writer.string(10, message.vm);
  if (message.uuid) writer.string(18, message.uuid);
  if (message.nodeId) writer.string(26, message.nodeId);
  if (message.nodeName) writer.string(34, message.nodeName);
  if (message.diskMib) writer.uint(40, message.diskMib);
  if (message.state) writer.string(50, message.state);
}

export function readVolumeView(reader: Reader, end: number): VolumeView {
  let vm: string = "";
  let uuid: string = "";
  let nodeId: string = "";
  let nodeName: string = "";
  let diskMib: number = 0;
  let state: string = "";
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        vm = reader.string("vm");
        break;
      case 18:
        uuid = reader.string("uuid");
        break;
      case 26:
        nodeId = reader.string("node_id");
        break;
      case 34:
        nodeName = reader.string("node_name");
        break;
      case 40:
        diskMib = reader.uint();
        break;
      case 50:
        state = reader.string("state");
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { vm, uuid, nodeId, nodeName, diskMib, state };
}

export interface VolumeImportRequest {
  readonly request: RequestId | null;
  readonly vm: string;
  readonly node: string;
  readonly newName: string;
}

export function writeVolumeImportRequest(writer: Writer, message: Init<VolumeImportRequest>): void {
  if (message.request !== undefined && message.request !== null) writer.nested(10, writeRequestId, message.request);
  if (message.vm) writer.string(18, message.vm);
  if (message.node) writer.string(26, message.node);
  if (message.newName) writer.string(34, message.newName);
}

export function readVolumeImportRequest(reader: Reader, end: number): VolumeImportRequest {
  let request: RequestId | null = null;
  let vm: string = "";
  let node: string = "";
  let newName: string = "";
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        request = reader.nested(readRequestId);
        break;
      case 18:
        vm = reader.string("vm");
        break;
      case 26:
        node = reader.string("node");
        break;
      case 34:
        newName = reader.string("new_name");
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { request, vm, node, newName };
}

export interface VolumeForgetRequest {
  readonly request: RequestId | null;
  readonly vm: string;
  readonly node: string;
}

export function writeVolumeForgetRequest(writer: Writer, message: Init<VolumeForgetRequest>): void {
  if (message.request !== undefined && message.request !== null) writer.nested(10, writeRequestId, message.request);
  if (message.vm) writer.string(18, message.vm);
  if (message.node) writer.string(26, message.node);
}

export function readVolumeForgetRequest(reader: Reader, end: number): VolumeForgetRequest {
  let request: RequestId | null = null;
  let vm: string = "";
  let node: string = "";
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        request = reader.nested(readRequestId);
        break;
      case 18:
        vm = reader.string("vm");
        break;
      case 26:
        node = reader.string("node");
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { request, vm, node };
}

export interface VolumeForgetResponse {
  readonly index: number;
}

export function writeVolumeForgetResponse(writer: Writer, message: Init<VolumeForgetResponse>): void {
  if (message.index) writer.uint(8, message.index);
}

export function readVolumeForgetResponse(reader: Reader, end: number): VolumeForgetResponse {
  let index: number = 0;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 8:
        index = reader.uint();
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { index };
}

export interface VmTypeRequest {
  readonly name: string;
  readonly data: Buffer;
}

export function writeVmTypeRequest(writer: Writer, message: Init<VmTypeRequest>): void {
  if (message.name) writer.string(10, message.name);
  if (message.data !== undefined && message.data.length > 0) writer.bytes(18, message.data);
}

export function readVmTypeRequest(reader: Reader, end: number): VmTypeRequest {
  let name: string = "";
  let data: Buffer = noBytes;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        name = reader.string("name");
        break;
      case 18:
        data = reader.bytes();
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { name, data };
}

export type VmTypeResponse = Readonly<Record<string, never>>;

export function writeVmTypeResponse(_writer: Writer, _message: Init<VmTypeResponse>): void {
}

export function readVmTypeResponse(reader: Reader, end: number): VmTypeResponse {
  while (reader.at < end) {
    reader.unknown(reader.uint());
  }
  reader.ended(end);
  return {};
}

export interface VmInspectResponse {
  readonly freshness: Freshness | null;
  readonly vm: VmView | null;
  readonly record: string;
  readonly history: string;
  readonly run: string;
  readonly missing: string;
}

export function writeVmInspectResponse(writer: Writer, message: Init<VmInspectResponse>): void {
  if (message.freshness !== undefined && message.freshness !== null) writer.nested(10, writeFreshness, message.freshness);
  if (message.vm !== undefined && message.vm !== null) writer.nested(18, writeVmView, message.vm);
  if (message.record) writer.string(26, message.record);
  if (message.history) writer.string(34, message.history);
  if (message.run) writer.string(42, message.run);
  if (message.missing) writer.string(50, message.missing);
}

export function readVmInspectResponse(reader: Reader, end: number): VmInspectResponse {
  let freshness: Freshness | null = null;
  let vm: VmView | null = null;
  let record: string = "";
  let history: string = "";
  let run: string = "";
  let missing: string = "";
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        freshness = reader.nested(readFreshness);
        break;
      case 18:
        vm = reader.nested(readVmView);
        break;
      case 26:
        record = reader.string("record");
        break;
      case 34:
        history = reader.string("history");
        break;
      case 42:
        run = reader.string("run");
        break;
      case 50:
        missing = reader.string("missing");
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { freshness, vm, record, history, run, missing };
}

export interface VmExecRequest {
  readonly name: string;
  readonly argv: readonly string[];
  readonly timeoutMs: number;
  readonly session: string;
}

export function writeVmExecRequest(writer: Writer, message: Init<VmExecRequest>): void {
  if (message.name) writer.string(10, message.name);
  for (const item of message.argv ?? []) writer.string(18, item);
  if (message.timeoutMs) writer.uint(24, message.timeoutMs);
  if (message.session) writer.string(34, message.session);
}

export function readVmExecRequest(reader: Reader, end: number): VmExecRequest {
  let name: string = "";
  let argv: string[] | undefined;
  let timeoutMs: number = 0;
  let session: string = "";
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        name = reader.string("name");
        break;
      case 18:
        (argv ??= []).push(reader.string("argv"));
        break;
      case 24:
        timeoutMs = reader.uint();
        break;
      case 34:
        session = reader.string("session");
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { name, argv: argv ?? none, timeoutMs, session };
}

export interface VmSshRequest {
  readonly name: string;
  readonly session: string;
  readonly uuid: string;
  readonly waitMs: number;
}

export function writeVmSshRequest(writer: Writer, message: Init<VmSshRequest>): void {
  if (message.name) writer.string(10, message.name);
  if (message.session) writer.string(18, message.session);
  if (message.uuid) writer.string(26, message.uuid);
  if (message.waitMs) writer.uint(32, message.waitMs);
}

export function readVmSshRequest(reader: Reader, end: number): VmSshRequest {
  let name: string = "";
  let session: string = "";
  let uuid: string = "";
  let waitMs: number = 0;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        name = reader.string("name");
        break;
      case 18:
        session = reader.string("session");
        break;
      case 26:
        uuid = reader.string("uuid");
        break;
      case 32:
        waitMs = reader.uint();
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { name, session, uuid, waitMs };
}

export interface VmVncRequest {
  readonly name: string;
  readonly session: string;
}

export function writeVmVncRequest(writer: Writer, message: Init<VmVncRequest>): void {
  if (message.name) writer.string(10, message.name);
  if (message.session) writer.string(18, message.session);
}

export function readVmVncRequest(reader: Reader, end: number): VmVncRequest {
  let name: string = "";
  let session: string = "";
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        name = reader.string("name");
        break;
      case 18:
        session = reader.string("session");
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { name, session };
}

export interface VmFeedRequest {
  readonly session: string;
  readonly offset: number;
  readonly data: Buffer;
  readonly last: boolean;
}

export function writeVmFeedRequest(writer: Writer, message: Init<VmFeedRequest>): void {
  if (message.session) writer.string(10, message.session);
  if (message.offset) writer.uint(16, message.offset);
  if (message.data !== undefined && message.data.length > 0) writer.bytes(26, message.data);
  if (message.last) writer.bool(32, message.last);
}

export function readVmFeedRequest(reader: Reader, end: number): VmFeedRequest {
  let session: string = "";
  let offset: number = 0;
  let data: Buffer = noBytes;
  let last: boolean = false;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        session = reader.string("session");
        break;
      case 16:
        offset = reader.uint();
        break;
      case 26:
        data = reader.bytes();
        break;
      case 32:
        last = reader.bool();
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { session, offset, data, last };
}

export interface VmFeedResponse {
  readonly received: number;
  readonly closed: boolean;
  readonly complete: boolean;
}

export function writeVmFeedResponse(writer: Writer, message: Init<VmFeedResponse>): void {
  if (message.received) writer.uint(8, message.received);
  if (message.closed) writer.bool(16, message.closed);
  if (message.complete) writer.bool(24, message.complete);
}

export function readVmFeedResponse(reader: Reader, end: number): VmFeedResponse {
  let received: number = 0;
  let closed: boolean = false;
  let complete: boolean = false;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 8:
        received = reader.uint();
        break;
      case 16:
        closed = reader.bool();
        break;
      case 24:
        complete = reader.bool();
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { received, closed, complete };
}

export interface VmExecChunk {
  readonly stdout: Buffer;
  readonly stderr: Buffer;
  readonly ended: boolean;
  readonly code: number;
  readonly feedable: boolean;
}

export function writeVmExecChunk(writer: Writer, message: Init<VmExecChunk>): void {
  if (message.stdout !== undefined && message.stdout.length > 0) writer.bytes(10, message.stdout);
  if (message.stderr !== undefined && message.stderr.length > 0) writer.bytes(18, message.stderr);
  if (message.ended) writer.bool(24, message.ended);
  if (message.code) writer.uint(32, message.code);
  if (message.feedable) writer.bool(40, message.feedable);
}

export function readVmExecChunk(reader: Reader, end: number): VmExecChunk {
  let stdout: Buffer = noBytes;
  let stderr: Buffer = noBytes;
  let ended: boolean = false;
  let code: number = 0;
  let feedable: boolean = false;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        stdout = reader.bytes();
        break;
      case 18:
        stderr = reader.bytes();
        break;
      case 24:
        ended = reader.bool();
        break;
      case 32:
        code = reader.uint();
        break;
      case 40:
        feedable = reader.bool();
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { stdout, stderr, ended, code, feedable };
}

export interface VmGetRequest {
  readonly name: string;
  readonly read: Read | null;
}

export function writeVmGetRequest(writer: Writer, message: Init<VmGetRequest>): void {
  if (message.name) writer.string(10, message.name);
  if (message.read !== undefined && message.read !== null) writer.nested(18, writeRead, message.read);
}

export function readVmGetRequest(reader: Reader, end: number): VmGetRequest {
  let name: string = "";
  let read: Read | null = null;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        name = reader.string("name");
        break;
      case 18:
        read = reader.nested(readRead);
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { name, read };
}

export interface VmListRequest {
  readonly read: Read | null;
  readonly after: string | null;
  readonly typed: boolean;
}

export function writeVmListRequest(writer: Writer, message: Init<VmListRequest>): void {
  if (message.read !== undefined && message.read !== null) writer.nested(10, writeRead, message.read);
  if (message.after !== undefined && message.after !== null) writer.string(18, message.after);
  if (message.typed) writer.bool(24, message.typed);
}

export function readVmListRequest(reader: Reader, end: number): VmListRequest {
  let read: Read | null = null;
  let after: string | null = null;
  let typed: boolean = false;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        read = reader.nested(readRead);
        break;
      case 18:
        after = reader.string("after");
        break;
      case 24:
        typed = reader.bool();
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { read, after, typed };
}

export interface VmListResponse {
  readonly freshness: Freshness | null;
  readonly vms: readonly VmView[];
  readonly truncated: boolean;
}

export function writeVmListResponse(writer: Writer, message: Init<VmListResponse>): void {
  if (message.freshness !== undefined && message.freshness !== null) writer.nested(10, writeFreshness, message.freshness);
  for (const item of message.vms ?? []) writer.nested(18, writeVmView, item);
  if (message.truncated) writer.bool(24, message.truncated);
}

export function readVmListResponse(reader: Reader, end: number): VmListResponse {
  let freshness: Freshness | null = null;
  let vms: VmView[] | undefined;
  let truncated: boolean = false;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        freshness = reader.nested(readFreshness);
        break;
      case 18:
        (vms ??= []).push(reader.nested(readVmView));
        break;
      case 24:
        truncated = reader.bool();
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { freshness, vms: vms ?? none, truncated };
}

export interface VmResponse {
  readonly index: number;
  readonly vm: VmView | null;
  readonly freshness: Freshness | null;
  readonly dataNote: string;
}

export function writeVmResponse(writer: Writer, message: Init<VmResponse>): void {
  if (message.index) writer.uint(8, message.index);
  if (message.vm !== undefined && message.vm !== null) writer.nested(18, writeVmView, message.vm);
  if (message.freshness !== undefined && message.freshness !== null) writer.nested(26, writeFreshness, message.freshness);
  if (message.dataNote) writer.string(34, message.dataNote);
}

export function readVmResponse(reader: Reader, end: number): VmResponse {
  let index: number = 0;
  let vm: VmView | null = null;
  let freshness: Freshness | null = null;
  let dataNote: string = "";
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 8:
        index = reader.uint();
        break;
      case 18:
        vm = reader.nested(readVmView);
        break;
      case 26:
        freshness = reader.nested(readFreshness);
        break;
      case 34:
        dataNote = reader.string("data_note");
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { index, vm, freshness, dataNote };
}

export interface VmView {
  readonly name: string;
  readonly uuid: string;
  readonly driver: string;
  readonly cpus: number;
  readonly memoryMib: number;
  readonly diskMib: number;
  readonly image: string;
  readonly ownerId: string;
  readonly ownerName: string;
  readonly desired: string;
  readonly observed: string;
  readonly generation: number;
  readonly failure: string;
  readonly exit: string;
  readonly placement: string;
  readonly pid: number;
  readonly changedIndex: number;
  readonly details: string;
  readonly doing: string;
  readonly movingTo: string;
  readonly advice: string;
  readonly settings: VmCreateRequest | null;
  readonly nextSettings: VmCreateRequest | null;
  readonly pendingSettings: readonly string[];
  readonly hiddenSettings: readonly string[];
  readonly ended: VmEnd | null;
  readonly placed: VmPlacement | null;
  readonly status: VmStatus | null;
}

export function writeVmView(writer: Writer, message: Init<VmView>): void {
  if (message.name) writer.string(10, message.name);
  if (message.uuid) writer.string(18, message.uuid);
  if (message.driver) writer.string(26, message.driver);
  if (message.cpus) writer.uint(32, message.cpus);
  if (message.memoryMib) writer.uint(40, message.memoryMib);
  if (message.diskMib) writer.uint(48, message.diskMib);
  if (message.image) writer.string(58, message.image);
  if (message.ownerId) writer.string(66, message.ownerId);
  if (message.ownerName) writer.string(74, message.ownerName);
  if (message.desired) writer.string(82, message.desired);
  if (message.observed) writer.string(90, message.observed);
  if (message.generation) writer.uint(96, message.generation);
  if (message.failure) writer.string(106, message.failure);
  if (message.exit) writer.string(114, message.exit);
  if (message.placement) writer.string(122, message.placement);
  if (message.pid) writer.uint(128, message.pid);
  if (message.changedIndex) writer.uint(136, message.changedIndex);
  if (message.details) writer.string(146, message.details);
  if (message.doing) writer.string(322, message.doing);
  if (message.movingTo) writer.string(330, message.movingTo);
  if (message.advice) writer.string(338, message.advice);
  if (message.settings !== undefined && message.settings !== null) writer.nested(402, writeVmCreateRequest, message.settings);
  if (message.nextSettings !== undefined && message.nextSettings !== null) writer.nested(410, writeVmCreateRequest, message.nextSettings);
  for (const item of message.pendingSettings ?? []) writer.string(418, item);
  for (const item of message.hiddenSettings ?? []) writer.string(426, item);
  if (message.ended !== undefined && message.ended !== null) writer.nested(434, writeVmEnd, message.ended);
  if (message.placed !== undefined && message.placed !== null) writer.nested(442, writeVmPlacement, message.placed);
  if (message.status !== undefined && message.status !== null) writer.nested(450, writeVmStatus, message.status);
}

export function readVmView(reader: Reader, end: number): VmView {
  let name: string = "";
  let uuid: string = "";
  let driver: string = "";
  let cpus: number = 0;
  let memoryMib: number = 0;
  let diskMib: number = 0;
  let image: string = "";
  let ownerId: string = "";
  let ownerName: string = "";
  let desired: string = "";
  let observed: string = "";
  let generation: number = 0;
  let failure: string = "";
  let exit: string = "";
  let placement: string = "";
  let pid: number = 0;
  let changedIndex: number = 0;
  let details: string = "";
  let doing: string = "";
  let movingTo: string = "";
  let advice: string = "";
  let settings: VmCreateRequest | null = null;
  let nextSettings: VmCreateRequest | null = null;
  let pendingSettings: string[] | undefined;
  let hiddenSettings: string[] | undefined;
  let ended: VmEnd | null = null;
  let placed: VmPlacement | null = null;
  let status: VmStatus | null = null;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        name = reader.string("name");
        break;
      case 18:
        uuid = reader.string("uuid");
        break;
      case 26:
        driver = reader.string("driver");
        break;
      case 32:
        cpus = reader.uint();
        break;
      case 40:
        memoryMib = reader.uint();
        break;
      case 48:
        diskMib = reader.uint();
        break;
      case 58:
        image = reader.string("image");
        break;
      case 66:
        ownerId = reader.string("owner_id");
        break;
      case 74:
        ownerName = reader.string("owner_name");
        break;
      case 82:
        desired = reader.string("desired");
        break;
      case 90:
        observed = reader.string("observed");
        break;
      case 96:
        generation = reader.uint();
        break;
      case 106:
        failure = reader.string("failure");
        break;
      case 114:
        exit = reader.string("exit");
        break;
      case 122:
        placement = reader.string("placement");
        break;
      case 128:
        pid = reader.uint();
        break;
      case 136:
        changedIndex = reader.uint();
        break;
      case 146:
        details = reader.string("details");
        break;
      case 322:
        doing = reader.string("doing");
        break;
      case 330:
        movingTo = reader.string("moving_to");
        break;
      case 338:
        advice = reader.string("advice");
        break;
      case 402:
        settings = reader.nested(readVmCreateRequest);
        break;
      case 410:
        nextSettings = reader.nested(readVmCreateRequest);
        break;
      case 418:
        (pendingSettings ??= []).push(reader.string("pending_settings"));
        break;
      case 426:
        (hiddenSettings ??= []).push(reader.string("hidden_settings"));
        break;
      case 434:
        ended = reader.nested(readVmEnd);
        break;
      case 442:
        placed = reader.nested(readVmPlacement);
        break;
      case 450:
        status = reader.nested(readVmStatus);
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { name, uuid, driver, cpus, memoryMib, diskMib, image, ownerId, ownerName, desired, observed, generation, failure, exit, placement, pid, changedIndex, details, doing, movingTo, advice, settings, nextSettings, pendingSettings: pendingSettings ?? none, hiddenSettings: hiddenSettings ?? none, ended, placed, status };
}

export interface VmEnd {
  readonly how: string;
  readonly code: number | null;
  readonly signal: string;
}

export function writeVmEnd(writer: Writer, message: Init<VmEnd>): void {
  if (message.how) writer.string(10, message.how);
  if (message.code !== undefined && message.code !== null) writer.uint(16, message.code);
  if (message.signal) writer.string(26, message.signal);
}

export function readVmEnd(reader: Reader, end: number): VmEnd {
  let how: string = "";
  let code: number | null = null;
  let signal: string = "";
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        how = reader.string("how");
        break;
      case 16:
        code = reader.uint();
        break;
      case 26:
        signal = reader.string("signal");
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { how, code, signal };
}

export interface VmPlacement {
  readonly strategy: string;
  readonly nodeId: string;
  readonly freeMemoryMib: number;
  readonly rejected: readonly RejectedWorker[];
  readonly preempts: readonly PreemptedVm[];
}

export function writeVmPlacement(writer: Writer, message: Init<VmPlacement>): void {
  if (message.strategy) writer.string(10, message.strategy);
  if (message.nodeId) writer.string(18, message.nodeId);
  if (message.freeMemoryMib) writer.uint(24, message.freeMemoryMib);
  for (const item of message.rejected ?? []) writer.nested(34, writeRejectedWorker, item);
  for (const item of message.preempts ?? []) writer.nested(42, writePreemptedVm, item);
}

export function readVmPlacement(reader: Reader, end: number): VmPlacement {
  let strategy: string = "";
  let nodeId: string = "";
  let freeMemoryMib: number = 0;
  let rejected: RejectedWorker[] | undefined;
  let preempts: PreemptedVm[] | undefined;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        strategy = reader.string("strategy");
        break;
      case 18:
        nodeId = reader.string("node_id");
        break;
      case 24:
        freeMemoryMib = reader.uint();
        break;
      case 34:
        (rejected ??= []).push(reader.nested(readRejectedWorker));
        break;
      case 42:
        (preempts ??= []).push(reader.nested(readPreemptedVm));
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { strategy, nodeId, freeMemoryMib, rejected: rejected ?? none, preempts: preempts ?? none };
}

export interface RejectedWorker {
  readonly nodeId: string;
  readonly reason: string;
  readonly freeMemoryMib: number | null;
}

export function writeRejectedWorker(writer: Writer, message: Init<RejectedWorker>): void {
  if (message.nodeId) writer.string(10, message.nodeId);
  if (message.reason) writer.string(18, message.reason);
  if (message.freeMemoryMib !== undefined && message.freeMemoryMib !== null) writer.uint(24, message.freeMemoryMib);
}

export function readRejectedWorker(reader: Reader, end: number): RejectedWorker {
  let nodeId: string = "";
  let reason: string = "";
  let freeMemoryMib: number | null = null;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        nodeId = reader.string("node_id");
        break;
      case 18:
        reason = reader.string("reason");
        break;
      case 24:
        freeMemoryMib = reader.uint();
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { nodeId, reason, freeMemoryMib };
}

export interface PreemptedVm {
  readonly vm: string;
  readonly uuid: string;
  readonly priority: number;
}

export function writePreemptedVm(writer: Writer, message: Init<PreemptedVm>): void {
  if (message.vm) writer.string(10, message.vm);
  if (message.uuid) writer.string(18, message.uuid);
  if (message.priority) writer.uint(24, message.priority);
}

export function readPreemptedVm(reader: Reader, end: number): PreemptedVm {
  let vm: string = "";
  let uuid: string = "";
  let priority: number = 0;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        vm = reader.string("vm");
        break;
      case 18:
        uuid = reader.string("uuid");
        break;
      case 24:
        priority = reader.uint();
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { vm, uuid, priority };
}

export interface VmStatus {
  readonly addresses: readonly string[];
  readonly health: string;
  readonly healthDetail: string;
  readonly waiting: string;
  readonly isolated: string;
  readonly state: string;
  readonly start: boolean | null;
  readonly attempts: number;
  readonly rollbacks: number;
  readonly output: string;
  readonly createdIndex: number;
  readonly observedGeneration: number;
  readonly secondCopy: VmSecondCopy | null;
  readonly move: VmMove | null;
  readonly guest: VmGuestMachine | null;
  readonly boot: VmDiskBoot | null;
  readonly damages: readonly DiskDamage[];
  readonly scrub: VmScrub | null;
  readonly killed: VmKill | null;
  readonly startsWithCluster: boolean;
}

export function writeVmStatus(writer: Writer, message: Init<VmStatus>): void {
  for (const item of message.addresses ?? []) writer.string(10, item);
  if (message.health) writer.string(18, message.health);
  if (message.healthDetail) writer.string(26, message.healthDetail);
  if (message.waiting) writer.string(34, message.waiting);
  if (message.isolated) writer.string(42, message.isolated);
  if (message.state) writer.string(50, message.state);
  if (message.start !== undefined && message.start !== null) writer.bool(56, message.start);
  if (message.attempts) writer.uint(64, message.attempts);
  if (message.rollbacks) writer.uint(72, message.rollbacks);
  if (message.output) writer.string(82, message.output);
  if (message.createdIndex) writer.uint(88, message.createdIndex);
  if (message.observedGeneration) writer.uint(96, message.observedGeneration);
  if (message.secondCopy !== undefined && message.secondCopy !== null) writer.nested(106, writeVmSecondCopy, message.secondCopy);
  if (message.move !== undefined && message.move !== null) writer.nested(114, writeVmMove, message.move);
  if (message.guest !== undefined && message.guest !== null) writer.nested(122, writeVmGuestMachine, message.guest);
  if (message.boot !== undefined && message.boot !== null) writer.nested(130, writeVmDiskBoot, message.boot);
  for (const item of message.damages ?? []) writer.nested(138, writeDiskDamage, item);
  if (message.scrub !== undefined && message.scrub !== null) writer.nested(146, writeVmScrub, message.scrub);
  if (message.killed !== undefined && message.killed !== null) writer.nested(154, writeVmKill, message.killed);
  if (message.startsWithCluster) writer.bool(160, message.startsWithCluster);
}

export function readVmStatus(reader: Reader, end: number): VmStatus {
  let addresses: string[] | undefined;
  let health: string = "";
  let healthDetail: string = "";
  let waiting: string = "";
  let isolated: string = "";
  let state: string = "";
  let start: boolean | null = null;
  let attempts: number = 0;
  let rollbacks: number = 0;
  let output: string = "";
  let createdIndex: number = 0;
  let observedGeneration: number = 0;
  let secondCopy: VmSecondCopy | null = null;
  let move: VmMove | null = null;
  let guest: VmGuestMachine | null = null;
  let boot: VmDiskBoot | null = null;
  let damages: DiskDamage[] | undefined;
  let scrub: VmScrub | null = null;
  let killed: VmKill | null = null;
  let startsWithCluster: boolean = false;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        (addresses ??= []).push(reader.string("addresses"));
        break;
      case 18:
        health = reader.string("health");
        break;
      case 26:
        healthDetail = reader.string("health_detail");
        break;
      case 34:
        waiting = reader.string("waiting");
        break;
      case 42:
        isolated = reader.string("isolated");
        break;
      case 50:
        state = reader.string("state");
        break;
      case 56:
        start = reader.bool();
        break;
      case 64:
        attempts = reader.uint();
        break;
      case 72:
        rollbacks = reader.uint();
        break;
      case 82:
        output = reader.string("output");
        break;
      case 88:
        createdIndex = reader.uint();
        break;
      case 96:
        observedGeneration = reader.uint();
        break;
      case 106:
        secondCopy = reader.nested(readVmSecondCopy);
        break;
      case 114:
        move = reader.nested(readVmMove);
        break;
      case 122:
        guest = reader.nested(readVmGuestMachine);
        break;
      case 130:
        boot = reader.nested(readVmDiskBoot);
        break;
      case 138:
        (damages ??= []).push(reader.nested(readDiskDamage));
        break;
      case 146:
        scrub = reader.nested(readVmScrub);
        break;
      case 154:
        killed = reader.nested(readVmKill);
        break;
      case 160:
        startsWithCluster = reader.bool();
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { addresses: addresses ?? none, health, healthDetail, waiting, isolated, state, start, attempts, rollbacks, output, createdIndex, observedGeneration, secondCopy, move, guest, boot, damages: damages ?? none, scrub, killed, startsWithCluster };
}

export interface VmKill {
  readonly afterMs: number;
  readonly index: number;
}

export function writeVmKill(writer: Writer, message: Init<VmKill>): void {
  if (message.afterMs) writer.uint(8, message.afterMs);
  if (message.index) writer.uint(16, message.index);
}

export function readVmKill(reader: Reader, end: number): VmKill {
  let afterMs: number = 0;
  let index: number = 0;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 8:
        afterMs = reader.uint();
        break;
      case 16:
        index = reader.uint();
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { afterMs, index };
}

export interface VmScrub {
  readonly completedMs: number;
  readonly nextMib: number;
}

export function writeVmScrub(writer: Writer, message: Init<VmScrub>): void {
  if (message.completedMs) writer.uint(8, message.completedMs);
  if (message.nextMib) writer.uint(16, message.nextMib);
}

export function readVmScrub(reader: Reader, end: number): VmScrub {
  let completedMs: number = 0;
  let nextMib: number = 0;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 8:
        completedMs = reader.uint();
        break;
      case 16:
        nextMib = reader.uint();
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { completedMs, nextMib };
}

export interface VmSecondCopy {
  readonly worker: string;
  readonly state: string;
  readonly reason: string;
  readonly lacks: string;
  readonly awaitsImage: boolean;
}

export function writeVmSecondCopy(writer: Writer, message: Init<VmSecondCopy>): void {
  if (message.worker) writer.string(10, message.worker);
  if (message.state) writer.string(18, message.state);
  if (message.reason) writer.string(26, message.reason);
  if (message.lacks) writer.string(34, message.lacks);
  if (message.awaitsImage) writer.bool(40, message.awaitsImage);
}

export function readVmSecondCopy(reader: Reader, end: number): VmSecondCopy {
  let worker: string = "";
  let state: string = "";
  let reason: string = "";
  let lacks: string = "";
  let awaitsImage: boolean = false;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        worker = reader.string("worker");
        break;
      case 18:
        state = reader.string("state");
        break;
      case 26:
        reason = reader.string("reason");
        break;
      case 34:
        lacks = reader.string("lacks");
        break;
      case 40:
        awaitsImage = reader.bool();
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { worker, state, reason, lacks, awaitsImage };
}

export interface VmMove {
  readonly to: string;
  readonly live: boolean;
}

export function writeVmMove(writer: Writer, message: Init<VmMove>): void {
  if (message.to) writer.string(10, message.to);
  if (message.live) writer.bool(16, message.live);
}

export function readVmMove(reader: Reader, end: number): VmMove {
  let to: string = "";
  let live: boolean = false;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        to = reader.string("to");
        break;
      case 16:
        live = reader.bool();
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { to, live };
}

export interface VmGuestMachine {
  readonly version: string;
  readonly accelerator: string;
  readonly machine: string;
  readonly model: string;
  readonly uefiBytes: number;
}

export function writeVmGuestMachine(writer: Writer, message: Init<VmGuestMachine>): void {
  if (message.version) writer.string(10, message.version);
  if (message.accelerator) writer.string(18, message.accelerator);
  if (message.machine) writer.string(26, message.machine);
  if (message.model) writer.string(34, message.model);
  if (message.uefiBytes) writer.uint(40, message.uefiBytes);
}

export function readVmGuestMachine(reader: Reader, end: number): VmGuestMachine {
  let version: string = "";
  let accelerator: string = "";
  let machine: string = "";
  let model: string = "";
  let uefiBytes: number = 0;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        version = reader.string("version");
        break;
      case 18:
        accelerator = reader.string("accelerator");
        break;
      case 26:
        machine = reader.string("machine");
        break;
      case 34:
        model = reader.string("model");
        break;
      case 40:
        uefiBytes = reader.uint();
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { version, accelerator, machine, model, uefiBytes };
}

export interface VmDiskBoot {
  readonly firmware: string;
  readonly machine: string;
}

export function writeVmDiskBoot(writer: Writer, message: Init<VmDiskBoot>): void {
  if (message.firmware) writer.string(10, message.firmware);
  if (message.machine) writer.string(18, message.machine);
}

export function readVmDiskBoot(reader: Reader, end: number): VmDiskBoot {
  let firmware: string = "";
  let machine: string = "";
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        firmware = reader.string("firmware");
        break;
      case 18:
        machine = reader.string("machine");
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { firmware, machine };
}

export interface VmLogsRequest {
  readonly name: string;
  readonly tail: number;
  readonly follow: boolean;
  readonly interactive: boolean;
}

export function writeVmLogsRequest(writer: Writer, message: Init<VmLogsRequest>): void {
  if (message.name) writer.string(10, message.name);
  if (message.tail) writer.uint(16, message.tail);
  if (message.follow) writer.bool(24, message.follow);
  if (message.interactive) writer.bool(32, message.interactive);
}

export function readVmLogsRequest(reader: Reader, end: number): VmLogsRequest {
  let name: string = "";
  let tail: number = 0;
  let follow: boolean = false;
  let interactive: boolean = false;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        name = reader.string("name");
        break;
      case 16:
        tail = reader.uint();
        break;
      case 24:
        follow = reader.bool();
        break;
      case 32:
        interactive = reader.bool();
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { name, tail, follow, interactive };
}

export interface VmLogsChunk {
  readonly text: Buffer;
}

export function writeVmLogsChunk(writer: Writer, message: Init<VmLogsChunk>): void {
  if (message.text !== undefined && message.text.length > 0) writer.bytes(10, message.text);
}

export function readVmLogsChunk(reader: Reader, end: number): VmLogsChunk {
  let text: Buffer = noBytes;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        text = reader.bytes();
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { text };
}

export interface Program {
  readonly argv: readonly string[];
  readonly env: readonly string[];
  readonly cwd: string;
}

export function writeProgram(writer: Writer, message: Init<Program>): void {
  for (const item of message.argv ?? []) writer.string(10, item);
  for (const item of message.env ?? []) writer.string(18, item);
  if (message.cwd) writer.string(26, message.cwd);
}

export function readProgram(reader: Reader, end: number): Program {
  let argv: string[] | undefined;
  let env: string[] | undefined;
  let cwd: string = "";
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        (argv ??= []).push(reader.string("argv"));
        break;
      case 18:
        (env ??= []).push(reader.string("env"));
        break;
      case 26:
        cwd = reader.string("cwd");
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { argv: argv ?? none, env: env ?? none, cwd };
}

export interface UsageRequest {
  readonly name: string;
  readonly range: string;
  readonly localId: string;
}

export function writeUsageRequest(writer: Writer, message: Init<UsageRequest>): void {
  if (message.name) writer.string(10, message.name);
  if (message.range) writer.string(18, message.range);
  if (message.localId) writer.string(26, message.localId);
}

export function readUsageRequest(reader: Reader, end: number): UsageRequest {
  let name: string = "";
  let range: string = "";
  let localId: string = "";
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        name = reader.string("name");
        break;
      case 18:
        range = reader.string("range");
        break;
      case 26:
        localId = reader.string("local_id");
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { name, range, localId };
}

export interface UsageResponse {
  readonly name: string;
  readonly worker: string;
  readonly range: string;
  readonly fromMs: number;
  readonly untilMs: number;
  readonly stepMs: number;
  readonly points: readonly UsagePoint[];
  readonly latest: UsagePoint | null;
  readonly marks: readonly UsageMark[];
  readonly cpus: number;
  readonly memoryBytes: number;
  readonly missing: readonly string[];
}

export function writeUsageResponse(writer: Writer, message: Init<UsageResponse>): void {
  if (message.name) writer.string(10, message.name);
  if (message.worker) writer.string(18, message.worker);
  if (message.range) writer.string(26, message.range);
  if (message.fromMs) writer.double(33, message.fromMs);
  if (message.untilMs) writer.double(41, message.untilMs);
  if (message.stepMs) writer.uint(48, message.stepMs);
  for (const item of message.points ?? []) writer.nested(58, writeUsagePoint, item);
  if (message.latest !== undefined && message.latest !== null) writer.nested(66, writeUsagePoint, message.latest);
  for (const item of message.marks ?? []) writer.nested(74, writeUsageMark, item);
  if (message.cpus) writer.uint(80, message.cpus);
  if (message.memoryBytes) writer.uint(88, message.memoryBytes);
  for (const item of message.missing ?? []) writer.string(98, item);
}

export function readUsageResponse(reader: Reader, end: number): UsageResponse {
  let name: string = "";
  let worker: string = "";
  let range: string = "";
  let fromMs: number = 0;
  let untilMs: number = 0;
  let stepMs: number = 0;
  let points: UsagePoint[] | undefined;
  let latest: UsagePoint | null = null;
  let marks: UsageMark[] | undefined;
  let cpus: number = 0;
  let memoryBytes: number = 0;
  let missing: string[] | undefined;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        name = reader.string("name");
        break;
      case 18:
        worker = reader.string("worker");
        break;
      case 26:
        range = reader.string("range");
        break;
      case 33:
        fromMs = reader.double();
        break;
      case 41:
        untilMs = reader.double();
        break;
      case 48:
        stepMs = reader.uint();
        break;
      case 58:
        (points ??= []).push(reader.nested(readUsagePoint));
        break;
      case 66:
        latest = reader.nested(readUsagePoint);
        break;
      case 74:
        (marks ??= []).push(reader.nested(readUsageMark));
        break;
      case 80:
        cpus = reader.uint();
        break;
      case 88:
        memoryBytes = reader.uint();
        break;
      case 98:
        (missing ??= []).push(reader.string("missing"));
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { name, worker, range, fromMs, untilMs, stepMs, points: points ?? none, latest, marks: marks ?? none, cpus, memoryBytes, missing: missing ?? none };
}

export interface UsagePoint {
  readonly timeMs: number;
  readonly cpuPercent: number | null;
  readonly memoryBytes: number | null;
  readonly diskRead: number | null;
  readonly diskWritten: number | null;
  readonly received: number | null;
  readonly sent: number | null;
}

export function writeUsagePoint(writer: Writer, message: Init<UsagePoint>): void {
  if (message.timeMs) writer.double(9, message.timeMs);
  if (message.cpuPercent !== undefined && message.cpuPercent !== null) writer.double(17, message.cpuPercent);
  if (message.memoryBytes !== undefined && message.memoryBytes !== null) writer.double(25, message.memoryBytes);
  if (message.diskRead !== undefined && message.diskRead !== null) writer.double(33, message.diskRead);
  if (message.diskWritten !== undefined && message.diskWritten !== null) writer.double(41, message.diskWritten);
  if (message.received !== undefined && message.received !== null) writer.double(49, message.received);
  if (message.sent !== undefined && message.sent !== null) writer.double(57, message.sent);
}

export function readUsagePoint(reader: Reader, end: number): UsagePoint {
  let timeMs: number = 0;
  let cpuPercent: number | null = null;
  let memoryBytes: number | null = null;
  let diskRead: number | null = null;
  let diskWritten: number | null = null;
  let received: number | null = null;
  let sent: number | null = null;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 9:
        timeMs = reader.double();
        break;
      case 17:
        cpuPercent = reader.double();
        break;
      case 25:
        memoryBytes = reader.double();
        break;
      case 33:
        diskRead = reader.double();
        break;
      case 41:
        diskWritten = reader.double();
        break;
      case 49:
        received = reader.double();
        break;
      case 57:
        sent = reader.double();
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { timeMs, cpuPercent, memoryBytes, diskRead, diskWritten, received, sent };
}

export interface UsageMark {
  readonly timeMs: number;
  readonly kind: string;
  readonly vm: string;
  readonly from: string;
  readonly to: string;
}

export function writeUsageMark(writer: Writer, message: Init<UsageMark>): void {
  if (message.timeMs) writer.double(9, message.timeMs);
  if (message.kind) writer.string(18, message.kind);
  if (message.vm) writer.string(26, message.vm);
  if (message.from) writer.string(34, message.from);
  if (message.to) writer.string(42, message.to);
}

export function readUsageMark(reader: Reader, end: number): UsageMark {
  let timeMs: number = 0;
  let kind: string = "";
  let vm: string = "";
  let from: string = "";
  let to: string = "";
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 9:
        timeMs = reader.double();
        break;
      case 18:
        kind = reader.string("kind");
        break;
      case 26:
        vm = reader.string("vm");
        break;
      case 34:
        from = reader.string("from");
        break;
      case 42:
        to = reader.string("to");
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { timeMs, kind, vm, from, to };
}

export interface HandOverSamplesRequest {
  readonly uuid: string;
  readonly samples: Buffer;
}

export function writeHandOverSamplesRequest(writer: Writer, message: Init<HandOverSamplesRequest>): void {
  if (message.uuid) writer.string(10, message.uuid);
  if (message.samples !== undefined && message.samples.length > 0) writer.bytes(18, message.samples);
}

export function readHandOverSamplesRequest(reader: Reader, end: number): HandOverSamplesRequest {
  let uuid: string = "";
  let samples: Buffer = noBytes;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        uuid = reader.string("uuid");
        break;
      case 18:
        samples = reader.bytes();
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { uuid, samples };
}

export type HandOverSamplesResponse = Readonly<Record<string, never>>;

export function writeHandOverSamplesResponse(_writer: Writer, _message: Init<HandOverSamplesResponse>): void {
}

export function readHandOverSamplesResponse(reader: Reader, end: number): HandOverSamplesResponse {
  while (reader.at < end) {
    reader.unknown(reader.uint());
  }
  reader.ended(end);
  return {};
}

export interface ReservationListResponse {
  readonly freshness: Freshness | null;
  readonly reservations: readonly ReservationView[];
}

export function writeReservationListResponse(writer: Writer, message: Init<ReservationListResponse>): void {
  if (message.freshness !== undefined && message.freshness !== null) writer.nested(10, writeFreshness, message.freshness);
  for (const item of message.reservations ?? []) writer.nested(18, writeReservationView, item);
}

export function readReservationListResponse(reader: Reader, end: number): ReservationListResponse {
  let freshness: Freshness | null = null;
  let reservations: ReservationView[] | undefined;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        freshness = reader.nested(readFreshness);
        break;
      case 18:
        (reservations ??= []).push(reader.nested(readReservationView));
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { freshness, reservations: reservations ?? none };
}

export interface ReservationView {
  readonly vm: string;
  readonly uuid: string;
  readonly nodeId: string;
  readonly nodeName: string;
  readonly toId: string;
  readonly generation: number;
  readonly state: string;
  readonly cpus: number;
  readonly memoryMib: number;
  readonly sinceIndex: number;
  readonly deadlineMs: number;
  readonly ttlMs: number;
}

export function writeReservationView(writer: Writer, message: Init<ReservationView>): void {
  if (message.vm) writer.string(10, message.vm);
  if (message.uuid) writer.string(18, message.uuid);
  if (message.nodeId) writer.string(26, message.nodeId);
  if (message.nodeName) writer.string(34, message.nodeName);
  if (message.toId) writer.string(42, message.toId);
  if (message.generation) writer.uint(48, message.generation);
  if (message.state) writer.string(58, message.state);
  if (message.cpus) writer.uint(64, message.cpus);
  if (message.memoryMib) writer.uint(72, message.memoryMib);
  if (message.sinceIndex) writer.uint(80, message.sinceIndex);
  if (message.deadlineMs) writer.uint(88, message.deadlineMs);
  if (message.ttlMs) writer.uint(96, message.ttlMs);
}

export function readReservationView(reader: Reader, end: number): ReservationView {
  let vm: string = "";
  let uuid: string = "";
  let nodeId: string = "";
  let nodeName: string = "";
  let toId: string = "";
  let generation: number = 0;
  let state: string = "";
  let cpus: number = 0;
  let memoryMib: number = 0;
  let sinceIndex: number = 0;
  let deadlineMs: number = 0;
  let ttlMs: number = 0;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        vm = reader.string("vm");
        break;
      case 18:
        uuid = reader.string("uuid");
        break;
      case 26:
        nodeId = reader.string("node_id");
        break;
      case 34:
        nodeName = reader.string("node_name");
        break;
      case 42:
        toId = reader.string("to_id");
        break;
      case 48:
        generation = reader.uint();
        break;
      case 58:
        state = reader.string("state");
        break;
      case 64:
        cpus = reader.uint();
        break;
      case 72:
        memoryMib = reader.uint();
        break;
      case 80:
        sinceIndex = reader.uint();
        break;
      case 88:
        deadlineMs = reader.uint();
        break;
      case 96:
        ttlMs = reader.uint();
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { vm, uuid, nodeId, nodeName, toId, generation, state, cpus, memoryMib, sinceIndex, deadlineMs, ttlMs };
}

export interface WorkerAdminRequest {
  readonly request: RequestId | null;
  readonly node: string;
  readonly admin: string;
  readonly asserted: string;
  readonly releasesBound: boolean;
  readonly live: boolean;
  readonly returnVms: boolean;
}

export function writeWorkerAdminRequest(writer: Writer, message: Init<WorkerAdminRequest>): void {
  if (message.request !== undefined && message.request !== null) writer.nested(10, writeRequestId, message.request);
  if (message.node) writer.string(18, message.node);
  if (message.admin) writer.string(26, message.admin);
  if (message.asserted) writer.string(34, message.asserted);
  if (message.releasesBound) writer.bool(40, message.releasesBound);
  if (message.live) writer.bool(48, message.live);
  if (message.returnVms) writer.bool(56, message.returnVms);
}

export function readWorkerAdminRequest(reader: Reader, end: number): WorkerAdminRequest {
  let request: RequestId | null = null;
  let node: string = "";
  let admin: string = "";
  let asserted: string = "";
  let releasesBound: boolean = false;
  let live: boolean = false;
  let returnVms: boolean = false;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        request = reader.nested(readRequestId);
        break;
      case 18:
        node = reader.string("node");
        break;
      case 26:
        admin = reader.string("admin");
        break;
      case 34:
        asserted = reader.string("asserted");
        break;
      case 40:
        releasesBound = reader.bool();
        break;
      case 48:
        live = reader.bool();
        break;
      case 56:
        returnVms = reader.bool();
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { request, node, admin, asserted, releasesBound, live, returnVms };
}

export interface PlanDrainRequest {
  readonly node: string;
  readonly live: boolean;
}

export function writePlanDrainRequest(writer: Writer, message: Init<PlanDrainRequest>): void {
  if (message.node) writer.string(10, message.node);
  if (message.live) writer.bool(16, message.live);
}

export function readPlanDrainRequest(reader: Reader, end: number): PlanDrainRequest {
  let node: string = "";
  let live: boolean = false;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        node = reader.string("node");
        break;
      case 16:
        live = reader.bool();
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { node, live };
}

export interface MovePlanResponse {
  readonly moves: readonly PlannedMove[];
  readonly omitted: number;
}

export function writeMovePlanResponse(writer: Writer, message: Init<MovePlanResponse>): void {
  for (const item of message.moves ?? []) writer.nested(10, writePlannedMove, item);
  if (message.omitted) writer.uint(16, message.omitted);
}

export function readMovePlanResponse(reader: Reader, end: number): MovePlanResponse {
  let moves: PlannedMove[] | undefined;
  let omitted: number = 0;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        (moves ??= []).push(reader.nested(readPlannedMove));
        break;
      case 16:
        omitted = reader.uint();
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { moves: moves ?? none, omitted };
}

export interface PlannedMove {
  readonly kind: string;
  readonly name: string;
  readonly action: string;
  readonly from: string;
  readonly to: string;
  readonly reason: string;
  readonly waits: string;
  readonly memoryMib: number;
}

export function writePlannedMove(writer: Writer, message: Init<PlannedMove>): void {
  if (message.kind) writer.string(10, message.kind);
  if (message.name) writer.string(18, message.name);
  if (message.action) writer.string(26, message.action);
  if (message.from) writer.string(34, message.from);
  if (message.to) writer.string(42, message.to);
  if (message.reason) writer.string(50, message.reason);
  if (message.waits) writer.string(58, message.waits);
  if (message.memoryMib) writer.uint(64, message.memoryMib);
}

export function readPlannedMove(reader: Reader, end: number): PlannedMove {
  let kind: string = "";
  let name: string = "";
  let action: string = "";
  let from: string = "";
  let to: string = "";
  let reason: string = "";
  let waits: string = "";
  let memoryMib: number = 0;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        kind = reader.string("kind");
        break;
      case 18:
        name = reader.string("name");
        break;
      case 26:
        action = reader.string("action");
        break;
      case 34:
        from = reader.string("from");
        break;
      case 42:
        to = reader.string("to");
        break;
      case 50:
        reason = reader.string("reason");
        break;
      case 58:
        waits = reader.string("waits");
        break;
      case 64:
        memoryMib = reader.uint();
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { kind, name, action, from, to, reason, waits, memoryMib };
}

export interface PlanBalanceRequest {
  readonly mostMoves: number;
}

export function writePlanBalanceRequest(writer: Writer, message: Init<PlanBalanceRequest>): void {
  if (message.mostMoves) writer.uint(8, message.mostMoves);
}

export function readPlanBalanceRequest(reader: Reader, end: number): PlanBalanceRequest {
  let mostMoves: number = 0;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 8:
        mostMoves = reader.uint();
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { mostMoves };
}

export interface BalancePlanResponse {
  readonly moves: readonly PlannedMove[];
  readonly workers: readonly MemoryUse[];
  readonly isEven: boolean;
}

export function writeBalancePlanResponse(writer: Writer, message: Init<BalancePlanResponse>): void {
  for (const item of message.moves ?? []) writer.nested(10, writePlannedMove, item);
  for (const item of message.workers ?? []) writer.nested(18, writeMemoryUse, item);
  if (message.isEven) writer.bool(24, message.isEven);
}

export function readBalancePlanResponse(reader: Reader, end: number): BalancePlanResponse {
  let moves: PlannedMove[] | undefined;
  let workers: MemoryUse[] | undefined;
  let isEven: boolean = false;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        (moves ??= []).push(reader.nested(readPlannedMove));
        break;
      case 18:
        (workers ??= []).push(reader.nested(readMemoryUse));
        break;
      case 24:
        isEven = reader.bool();
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { moves: moves ?? none, workers: workers ?? none, isEven };
}

export interface MemoryUse {
  readonly name: string;
  readonly memoryMib: number;
  readonly usedMib: number;
  readonly usedAfterMib: number;
}

export function writeMemoryUse(writer: Writer, message: Init<MemoryUse>): void {
  if (message.name) writer.string(10, message.name);
  if (message.memoryMib) writer.uint(16, message.memoryMib);
  if (message.usedMib) writer.uint(24, message.usedMib);
  if (message.usedAfterMib) writer.uint(32, message.usedAfterMib);
}

export function readMemoryUse(reader: Reader, end: number): MemoryUse {
  let name: string = "";
  let memoryMib: number = 0;
  let usedMib: number = 0;
  let usedAfterMib: number = 0;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        name = reader.string("name");
        break;
      case 16:
        memoryMib = reader.uint();
        break;
      case 24:
        usedMib = reader.uint();
        break;
      case 32:
        usedAfterMib = reader.uint();
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { name, memoryMib, usedMib, usedAfterMib };
}

export interface WorkerRemoveRequest {
  readonly request: RequestId | null;
  readonly node: string;
}

export function writeWorkerRemoveRequest(writer: Writer, message: Init<WorkerRemoveRequest>): void {
  if (message.request !== undefined && message.request !== null) writer.nested(10, writeRequestId, message.request);
  if (message.node) writer.string(18, message.node);
}

export function readWorkerRemoveRequest(reader: Reader, end: number): WorkerRemoveRequest {
  let request: RequestId | null = null;
  let node: string = "";
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        request = reader.nested(readRequestId);
        break;
      case 18:
        node = reader.string("node");
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { request, node };
}

export interface WorkerRegisterRequest {
  readonly request: RequestId | null;
  readonly cpus: number | null;
  readonly memoryMib: number | null;
  readonly diskMib: number | null;
  readonly reset: boolean;
  readonly node: string;
  readonly labels: readonly string[];
  readonly clearLabels: boolean;
}

export function writeWorkerRegisterRequest(writer: Writer, message: Init<WorkerRegisterRequest>): void {
  if (message.request !== undefined && message.request !== null) writer.nested(10, writeRequestId, message.request);
  if (message.cpus !== undefined && message.cpus !== null) writer.uint(16, message.cpus);
  if (message.memoryMib !== undefined && message.memoryMib !== null) writer.uint(24, message.memoryMib);
  if (message.diskMib !== undefined && message.diskMib !== null) writer.uint(32, message.diskMib);
  if (message.reset) writer.bool(64, message.reset);
  if (message.node) writer.string(42, message.node);
  for (const item of message.labels ?? []) writer.string(50, item);
  if (message.clearLabels) writer.bool(56, message.clearLabels);
}

export function readWorkerRegisterRequest(reader: Reader, end: number): WorkerRegisterRequest {
  let request: RequestId | null = null;
  let cpus: number | null = null;
  let memoryMib: number | null = null;
  let diskMib: number | null = null;
  let reset: boolean = false;
  let node: string = "";
  let labels: string[] | undefined;
  let clearLabels: boolean = false;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        request = reader.nested(readRequestId);
        break;
      case 16:
        cpus = reader.uint();
        break;
      case 24:
        memoryMib = reader.uint();
        break;
      case 32:
        diskMib = reader.uint();
        break;
      case 64:
        reset = reader.bool();
        break;
      case 42:
        node = reader.string("node");
        break;
      case 50:
        (labels ??= []).push(reader.string("labels"));
        break;
      case 56:
        clearLabels = reader.bool();
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { request, cpus, memoryMib, diskMib, reset, node, labels: labels ?? none, clearLabels };
}

export interface WorkerListRequest {
  readonly read: Read | null;
}

export function writeWorkerListRequest(writer: Writer, message: Init<WorkerListRequest>): void {
  if (message.read !== undefined && message.read !== null) writer.nested(10, writeRead, message.read);
}

export function readWorkerListRequest(reader: Reader, end: number): WorkerListRequest {
  let read: Read | null = null;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        read = reader.nested(readRead);
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { read };
}

export interface WorkerResponse {
  readonly index: number;
  readonly worker: WorkerView | null;
  readonly withoutKvm: WithoutKvm | null;
}

export function writeWorkerResponse(writer: Writer, message: Init<WorkerResponse>): void {
  if (message.index) writer.uint(8, message.index);
  if (message.worker !== undefined && message.worker !== null) writer.nested(18, writeWorkerView, message.worker);
  if (message.withoutKvm !== undefined && message.withoutKvm !== null) writer.nested(26, writeWithoutKvm, message.withoutKvm);
}

export function readWorkerResponse(reader: Reader, end: number): WorkerResponse {
  let index: number = 0;
  let worker: WorkerView | null = null;
  let withoutKvm: WithoutKvm | null = null;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 8:
        index = reader.uint();
        break;
      case 18:
        worker = reader.nested(readWorkerView);
        break;
      case 26:
        withoutKvm = reader.nested(readWithoutKvm);
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { index, worker, withoutKvm };
}

export interface WorkerListResponse {
  readonly freshness: Freshness | null;
  readonly workers: readonly WorkerView[];
}

export function writeWorkerListResponse(writer: Writer, message: Init<WorkerListResponse>): void {
  if (message.freshness !== undefined && message.freshness !== null) writer.nested(10, writeFreshness, message.freshness);
  for (const item of message.workers ?? []) writer.nested(18, writeWorkerView, item);
}

export function readWorkerListResponse(reader: Reader, end: number): WorkerListResponse {
  let freshness: Freshness | null = null;
  let workers: WorkerView[] | undefined;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        freshness = reader.nested(readFreshness);
        break;
      case 18:
        (workers ??= []).push(reader.nested(readWorkerView));
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { freshness, workers: workers ?? none };
}

export interface WorkerView {
  readonly nodeId: string;
  readonly name: string;
  readonly admin: string;
  readonly cpus: number;
  readonly memoryMib: number;
  readonly diskMib: number;
  readonly freeMemoryMib: number;
  readonly freeDiskMib: number;
  readonly freeCpus: number;
  readonly drivers: readonly string[];
  readonly vms: number;
  readonly health: string;
  readonly silentMs: number;
  readonly labels: readonly string[];
  readonly bridges: readonly string[];
  readonly qemu: WorkerQemu | null;
  readonly staying: readonly StayingWorkload[];
  readonly drain: DrainView | null;
  readonly snapshotCount: number;
  readonly snapshotMib: number;
  readonly leftSnapshots: readonly LeftSnapshot[];
  readonly lastCopies: readonly string[];
  readonly blockedFailovers: readonly string[];
}

export function writeWorkerView(writer: Writer, message: Init<WorkerView>): void {
  if (message.nodeId) writer.string(10, message.nodeId);
  if (message.name) writer.string(18, message.name);
  if (message.admin) writer.string(26, message.admin);
  if (message.cpus) writer.uint(32, message.cpus);
  if (message.memoryMib) writer.uint(40, message.memoryMib);
  if (message.diskMib) writer.uint(48, message.diskMib);
  if (message.freeMemoryMib) writer.uint(56, message.freeMemoryMib);
  if (message.freeDiskMib) writer.uint(64, message.freeDiskMib);
  if (message.freeCpus) writer.uint(72, message.freeCpus);
  for (const item of message.drivers ?? []) writer.string(82, item);
  if (message.vms) writer.uint(88, message.vms);
  if (message.health) writer.string(98, message.health);
  if (message.silentMs) writer.uint(104, message.silentMs);
  for (const item of message.labels ?? []) writer.string(114, item);
  for (const item of message.bridges ?? []) writer.string(242, item);
  if (message.qemu !== undefined && message.qemu !== null) writer.nested(250, writeWorkerQemu, message.qemu);
  for (const item of message.staying ?? []) writer.nested(258, writeStayingWorkload, item);
  if (message.drain !== undefined && message.drain !== null) writer.nested(266, writeDrainView, message.drain);
  if (message.snapshotCount) writer.uint(320, message.snapshotCount);
  if (message.snapshotMib) writer.uint(328, message.snapshotMib);
  for (const item of message.leftSnapshots ?? []) writer.nested(338, writeLeftSnapshot, item);
  for (const item of message.lastCopies ?? []) writer.string(346, item);
  for (const item of message.blockedFailovers ?? []) writer.string(354, item);
}

export function readWorkerView(reader: Reader, end: number): WorkerView {
  let nodeId: string = "";
  let name: string = "";
  let admin: string = "";
  let cpus: number = 0;
  let memoryMib: number = 0;
  let diskMib: number = 0;
  let freeMemoryMib: number = 0;
  let freeDiskMib: number = 0;
  let freeCpus: number = 0;
  let drivers: string[] | undefined;
  let vms: number = 0;
  let health: string = "";
  let silentMs: number = 0;
  let labels: string[] | undefined;
  let bridges: string[] | undefined;
  let qemu: WorkerQemu | null = null;
  let staying: StayingWorkload[] | undefined;
  let drain: DrainView | null = null;
  let snapshotCount: number = 0;
  let snapshotMib: number = 0;
  let leftSnapshots: LeftSnapshot[] | undefined;
  let lastCopies: string[] | undefined;
  let blockedFailovers: string[] | undefined;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        nodeId = reader.string("node_id");
        break;
      case 18:
        name = reader.string("name");
        break;
      case 26:
        admin = reader.string("admin");
        break;
      case 32:
        cpus = reader.uint();
        break;
      case 40:
        memoryMib = reader.uint();
        break;
      case 48:
        diskMib = reader.uint();
        break;
      case 56:
        freeMemoryMib = reader.uint();
        break;
      case 64:
        freeDiskMib = reader.uint();
        break;
      case 72:
        freeCpus = reader.uint();
        break;
      case 82:
        (drivers ??= []).push(reader.string("drivers"));
        break;
      case 88:
        vms = reader.uint();
        break;
      case 98:
        health = reader.string("health");
        break;
      case 104:
        silentMs = reader.uint();
        break;
      case 114:
        (labels ??= []).push(reader.string("labels"));
        break;
      case 242:
        (bridges ??= []).push(reader.string("bridges"));
        break;
      case 250:
        qemu = reader.nested(readWorkerQemu);
        break;
      case 258:
        (staying ??= []).push(reader.nested(readStayingWorkload));
        break;
      case 266:
        drain = reader.nested(readDrainView);
        break;
      case 320:
        snapshotCount = reader.uint();
        break;
      case 328:
        snapshotMib = reader.uint();
        break;
      case 338:
        (leftSnapshots ??= []).push(reader.nested(readLeftSnapshot));
        break;
      case 346:
        (lastCopies ??= []).push(reader.string("last_copies"));
        break;
      case 354:
        (blockedFailovers ??= []).push(reader.string("blocked_failovers"));
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { nodeId, name, admin, cpus, memoryMib, diskMib, freeMemoryMib, freeDiskMib, freeCpus, drivers: drivers ?? none, vms, health, silentMs, labels: labels ?? none, bridges: bridges ?? none, qemu, staying: staying ?? none, drain, snapshotCount, snapshotMib, leftSnapshots: leftSnapshots ?? none, lastCopies: lastCopies ?? none, blockedFailovers: blockedFailovers ?? none };
}

export interface LeftSnapshot {
  readonly vm: string;
  readonly snapshot: string;
  readonly obstacle: string;
}

export function writeLeftSnapshot(writer: Writer, message: Init<LeftSnapshot>): void {
  if (message.vm) writer.string(10, message.vm);
  if (message.snapshot) writer.string(18, message.snapshot);
  if (message.obstacle) writer.string(26, message.obstacle);
}

export function readLeftSnapshot(reader: Reader, end: number): LeftSnapshot {
  let vm: string = "";
  let snapshot: string = "";
  let obstacle: string = "";
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        vm = reader.string("vm");
        break;
      case 18:
        snapshot = reader.string("snapshot");
        break;
      case 26:
        obstacle = reader.string("obstacle");
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { vm, snapshot, obstacle };
}

export interface WorkerQemu {
  readonly version: string;
  readonly accelerator: string;
  readonly machines: readonly string[];
  readonly processor: string;
  readonly models: readonly string[];
}

export function writeWorkerQemu(writer: Writer, message: Init<WorkerQemu>): void {
  if (message.version) writer.string(10, message.version);
  if (message.accelerator) writer.string(18, message.accelerator);
  for (const item of message.machines ?? []) writer.string(26, item);
  if (message.processor) writer.string(34, message.processor);
  for (const item of message.models ?? []) writer.string(42, item);
}

export function readWorkerQemu(reader: Reader, end: number): WorkerQemu {
  let version: string = "";
  let accelerator: string = "";
  let machines: string[] | undefined;
  let processor: string = "";
  let models: string[] | undefined;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        version = reader.string("version");
        break;
      case 18:
        accelerator = reader.string("accelerator");
        break;
      case 26:
        (machines ??= []).push(reader.string("machines"));
        break;
      case 34:
        processor = reader.string("processor");
        break;
      case 42:
        (models ??= []).push(reader.string("models"));
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { version, accelerator, machines: machines ?? none, processor, models: models ?? none };
}

export interface DrainView {
  readonly by: string;
  readonly live: boolean;
  readonly away: number;
  readonly returning: number;
  readonly notReturned: readonly StayingWorkload[];
}

export function writeDrainView(writer: Writer, message: Init<DrainView>): void {
  if (message.by) writer.string(10, message.by);
  if (message.live) writer.bool(16, message.live);
  if (message.away) writer.uint(24, message.away);
  if (message.returning) writer.uint(32, message.returning);
  for (const item of message.notReturned ?? []) writer.nested(42, writeStayingWorkload, item);
}

export function readDrainView(reader: Reader, end: number): DrainView {
  let by: string = "";
  let live: boolean = false;
  let away: number = 0;
  let returning: number = 0;
  let notReturned: StayingWorkload[] | undefined;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        by = reader.string("by");
        break;
      case 16:
        live = reader.bool();
        break;
      case 24:
        away = reader.uint();
        break;
      case 32:
        returning = reader.uint();
        break;
      case 42:
        (notReturned ??= []).push(reader.nested(readStayingWorkload));
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { by, live, away, returning, notReturned: notReturned ?? none };
}

export interface StayingWorkload {
  readonly kind: string;
  readonly name: string;
  readonly reason: string;
}

export function writeStayingWorkload(writer: Writer, message: Init<StayingWorkload>): void {
  if (message.kind) writer.string(10, message.kind);
  if (message.name) writer.string(18, message.name);
  if (message.reason) writer.string(26, message.reason);
}

export function readStayingWorkload(reader: Reader, end: number): StayingWorkload {
  let kind: string = "";
  let name: string = "";
  let reason: string = "";
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        kind = reader.string("kind");
        break;
      case 18:
        name = reader.string("name");
        break;
      case 26:
        reason = reader.string("reason");
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { kind, name, reason };
}

export interface ImageListRequest {
  readonly read: Read | null;
  readonly onlyImported: boolean;
}

export function writeImageListRequest(writer: Writer, message: Init<ImageListRequest>): void {
  if (message.read !== undefined && message.read !== null) writer.nested(10, writeRead, message.read);
  if (message.onlyImported) writer.bool(16, message.onlyImported);
}

export function readImageListRequest(reader: Reader, end: number): ImageListRequest {
  let read: Read | null = null;
  let onlyImported: boolean = false;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        read = reader.nested(readRead);
        break;
      case 16:
        onlyImported = reader.bool();
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { read, onlyImported };
}

export interface ImageListResponse {
  readonly freshness: Freshness | null;
  readonly images: readonly ImageView[];
}

export function writeImageListResponse(writer: Writer, message: Init<ImageListResponse>): void {
  if (message.freshness !== undefined && message.freshness !== null) writer.nested(10, writeFreshness, message.freshness);
  for (const item of message.images ?? []) writer.nested(18, writeImageView, item);
}

export function readImageListResponse(reader: Reader, end: number): ImageListResponse {
  let freshness: Freshness | null = null;
  let images: ImageView[] | undefined;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        freshness = reader.nested(readFreshness);
        break;
      case 18:
        (images ??= []).push(reader.nested(readImageView));
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { freshness, images: images ?? none };
}

export interface ImageView {
  readonly name: string;
  readonly digest: string;
  readonly bytes: number;
  readonly manifest: string;
  readonly holderIds: readonly string[];
  readonly holderNames: readonly string[];
  readonly vms: readonly string[];
  readonly builtIn: boolean;
  readonly createdIndex: number;
  readonly origin: ImageOrigin | null;
}

export function writeImageView(writer: Writer, message: Init<ImageView>): void {
  if (message.name) writer.string(10, message.name);
  if (message.digest) writer.string(18, message.digest);
  if (message.bytes) writer.uint(24, message.bytes);
  if (message.manifest) writer.string(34, message.manifest);
  for (const item of message.holderIds ?? []) writer.string(42, item);
  for (const item of message.holderNames ?? []) writer.string(50, item);
  for (const item of message.vms ?? []) writer.string(58, item);
  if (message.builtIn) writer.bool(64, message.builtIn);
  if (message.createdIndex) writer.uint(72, message.createdIndex);
  if (message.origin !== undefined && message.origin !== null) writer.nested(82, writeImageOrigin, message.origin);
}

export function readImageView(reader: Reader, end: number): ImageView {
  let name: string = "";
  let digest: string = "";
  let bytes: number = 0;
  let manifest: string = "";
  let holderIds: string[] | undefined;
  let holderNames: string[] | undefined;
  let vms: string[] | undefined;
  let builtIn: boolean = false;
  let createdIndex: number = 0;
  let origin: ImageOrigin | null = null;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        name = reader.string("name");
        break;
      case 18:
        digest = reader.string("digest");
        break;
      case 24:
        bytes = reader.uint();
        break;
      case 34:
        manifest = reader.string("manifest");
        break;
      case 42:
        (holderIds ??= []).push(reader.string("holder_ids"));
        break;
      case 50:
        (holderNames ??= []).push(reader.string("holder_names"));
        break;
      case 58:
        (vms ??= []).push(reader.string("vms"));
        break;
      case 64:
        builtIn = reader.bool();
        break;
      case 72:
        createdIndex = reader.uint();
        break;
      case 82:
        origin = reader.nested(readImageOrigin);
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { name, digest, bytes, manifest, holderIds: holderIds ?? none, holderNames: holderNames ?? none, vms: vms ?? none, builtIn, createdIndex, origin };
}

export interface ImageOrigin {
  readonly url: string;
  readonly sha256: string;
}

export function writeImageOrigin(writer: Writer, message: Init<ImageOrigin>): void {
  if (message.url) writer.string(10, message.url);
  if (message.sha256) writer.string(18, message.sha256);
}

export function readImageOrigin(reader: Reader, end: number): ImageOrigin {
  let url: string = "";
  let sha256: string = "";
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        url = reader.string("url");
        break;
      case 18:
        sha256 = reader.string("sha256");
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { url, sha256 };
}

export interface ImageUploadRequest {
  readonly sha256: string;
  readonly bytes: number;
  readonly offset: number;
  readonly data: Buffer;
  readonly zeros: number;
}

export function writeImageUploadRequest(writer: Writer, message: Init<ImageUploadRequest>): void {
  if (message.sha256) writer.string(10, message.sha256);
  if (message.bytes) writer.uint(16, message.bytes);
  if (message.offset) writer.uint(24, message.offset);
  if (message.data !== undefined && message.data.length > 0) writer.bytes(34, message.data);
  if (message.zeros) writer.uint(40, message.zeros);
}

export function readImageUploadRequest(reader: Reader, end: number): ImageUploadRequest {
  let sha256: string = "";
  let bytes: number = 0;
  let offset: number = 0;
  let data: Buffer = noBytes;
  let zeros: number = 0;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        sha256 = reader.string("sha256");
        break;
      case 16:
        bytes = reader.uint();
        break;
      case 24:
        offset = reader.uint();
        break;
      case 34:
        data = reader.bytes();
        break;
      case 40:
        zeros = reader.uint();
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { sha256, bytes, offset, data, zeros };
}

export interface ImageUploadResponse {
  readonly received: number;
}

export function writeImageUploadResponse(writer: Writer, message: Init<ImageUploadResponse>): void {
  if (message.received) writer.uint(8, message.received);
}

export function readImageUploadResponse(reader: Reader, end: number): ImageUploadResponse {
  let received: number = 0;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 8:
        received = reader.uint();
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { received };
}

export interface ImageAddRequest {
  readonly request: RequestId | null;
  readonly name: string;
  readonly manifest: string;
  readonly newVersion: boolean;
  readonly origin: ImageOrigin | null;
}

export function writeImageAddRequest(writer: Writer, message: Init<ImageAddRequest>): void {
  if (message.request !== undefined && message.request !== null) writer.nested(10, writeRequestId, message.request);
  if (message.name) writer.string(18, message.name);
  if (message.manifest) writer.string(26, message.manifest);
  if (message.newVersion) writer.bool(32, message.newVersion);
  if (message.origin !== undefined && message.origin !== null) writer.nested(42, writeImageOrigin, message.origin);
}

export function readImageAddRequest(reader: Reader, end: number): ImageAddRequest {
  let request: RequestId | null = null;
  let name: string = "";
  let manifest: string = "";
  let newVersion: boolean = false;
  let origin: ImageOrigin | null = null;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        request = reader.nested(readRequestId);
        break;
      case 18:
        name = reader.string("name");
        break;
      case 26:
        manifest = reader.string("manifest");
        break;
      case 32:
        newVersion = reader.bool();
        break;
      case 42:
        origin = reader.nested(readImageOrigin);
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { request, name, manifest, newVersion, origin };
}

export interface ImageRemoveRequest {
  readonly request: RequestId | null;
  readonly name: string;
  readonly force: boolean;
}

export function writeImageRemoveRequest(writer: Writer, message: Init<ImageRemoveRequest>): void {
  if (message.request !== undefined && message.request !== null) writer.nested(10, writeRequestId, message.request);
  if (message.name) writer.string(18, message.name);
  if (message.force) writer.bool(24, message.force);
}

export function readImageRemoveRequest(reader: Reader, end: number): ImageRemoveRequest {
  let request: RequestId | null = null;
  let name: string = "";
  let force: boolean = false;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        request = reader.nested(readRequestId);
        break;
      case 18:
        name = reader.string("name");
        break;
      case 24:
        force = reader.bool();
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { request, name, force };
}

export interface ImageResponse {
  readonly index: number;
  readonly digest: string;
  readonly changed: boolean;
}

export function writeImageResponse(writer: Writer, message: Init<ImageResponse>): void {
  if (message.index) writer.uint(8, message.index);
  if (message.digest) writer.string(18, message.digest);
  if (message.changed) writer.bool(24, message.changed);
}

export function readImageResponse(reader: Reader, end: number): ImageResponse {
  let index: number = 0;
  let digest: string = "";
  let changed: boolean = false;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 8:
        index = reader.uint();
        break;
      case 18:
        digest = reader.string("digest");
        break;
      case 24:
        changed = reader.bool();
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { index, digest, changed };
}

export interface ImagePullRequest {
  readonly name: string;
  readonly node: string;
}

export function writeImagePullRequest(writer: Writer, message: Init<ImagePullRequest>): void {
  if (message.name) writer.string(10, message.name);
  if (message.node) writer.string(18, message.node);
}

export function readImagePullRequest(reader: Reader, end: number): ImagePullRequest {
  let name: string = "";
  let node: string = "";
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        name = reader.string("name");
        break;
      case 18:
        node = reader.string("node");
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { name, node };
}

export interface ImageProgress {
  readonly part: string;
  readonly from: string;
  readonly bytes: number;
  readonly total: number;
  readonly done: boolean;
  readonly digest: string;
  readonly nodeId: string;
}

export function writeImageProgress(writer: Writer, message: Init<ImageProgress>): void {
  if (message.part) writer.string(10, message.part);
  if (message.from) writer.string(18, message.from);
  if (message.bytes) writer.uint(24, message.bytes);
  if (message.total) writer.uint(32, message.total);
  if (message.done) writer.bool(40, message.done);
  if (message.digest) writer.string(50, message.digest);
  if (message.nodeId) writer.string(58, message.nodeId);
}

export function readImageProgress(reader: Reader, end: number): ImageProgress {
  let part: string = "";
  let from: string = "";
  let bytes: number = 0;
  let total: number = 0;
  let done: boolean = false;
  let digest: string = "";
  let nodeId: string = "";
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        part = reader.string("part");
        break;
      case 18:
        from = reader.string("from");
        break;
      case 24:
        bytes = reader.uint();
        break;
      case 32:
        total = reader.uint();
        break;
      case 40:
        done = reader.bool();
        break;
      case 50:
        digest = reader.string("digest");
        break;
      case 58:
        nodeId = reader.string("node_id");
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { part, from, bytes, total, done, digest, nodeId };
}

export interface ImageFetchRequest {
  readonly sha256: string;
  readonly offset: number;
  readonly anywhere: boolean;
}

export function writeImageFetchRequest(writer: Writer, message: Init<ImageFetchRequest>): void {
  if (message.sha256) writer.string(10, message.sha256);
  if (message.offset) writer.uint(16, message.offset);
  if (message.anywhere) writer.bool(24, message.anywhere);
}

export function readImageFetchRequest(reader: Reader, end: number): ImageFetchRequest {
  let sha256: string = "";
  let offset: number = 0;
  let anywhere: boolean = false;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        sha256 = reader.string("sha256");
        break;
      case 16:
        offset = reader.uint();
        break;
      case 24:
        anywhere = reader.bool();
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { sha256, offset, anywhere };
}

export interface ImagePiece {
  readonly data: Buffer;
}

export function writeImagePiece(writer: Writer, message: Init<ImagePiece>): void {
  if (message.data !== undefined && message.data.length > 0) writer.bytes(10, message.data);
}

export function readImagePiece(reader: Reader, end: number): ImagePiece {
  let data: Buffer = noBytes;
  while (reader.at < end) {
    const tag = reader.uint();
    switch (tag) {
      case 10:
        data = reader.bytes();
        break;
      default:
        reader.unknown(tag);
    }
  }
  reader.ended(end);
  return { data };
}

export const peerMethods = {
  connect: method(
    "/blixard.v1.Peer/Connect",
    ["former","node"],
    [true, true] as const,
    [writePeerFrame, readPeerFrame],
    [writePeerFrame, readPeerFrame],
  ),
  pullSnapshot: method(
    "/blixard.v1.Peer/PullSnapshot",
    ["node"],
    [false, true] as const,
    [writePullSnapshotRequest, readPullSnapshotRequest],
    [writeSnapshotChunk, readSnapshotChunk],
  ),
};

export const clusterMethods = {
  nodeStatus: method(
    "/blixard.v1.Cluster/NodeStatus",
    ["node","viewer"],
    [false, false] as const,
    [writeNodeStatusRequest, readNodeStatusRequest],
    [writeNodeStatusResponse, readNodeStatusResponse],
  ),
  stopNode: method(
    "/blixard.v1.Cluster/StopNode",
    ["admin"],
    [false, false] as const,
    [writeStopNodeRequest, readStopNodeRequest],
    [writeStopNodeResponse, readStopNodeResponse],
  ),
  announceStop: method(
    "/blixard.v1.Cluster/AnnounceStop",
    ["admin"],
    [false, false] as const,
    [writeAnnounceStopRequest, readAnnounceStopRequest],
    [writeAnnounceStopResponse, readAnnounceStopResponse],
  ),
  nodeSettings: method(
    "/blixard.v1.Cluster/NodeSettings",
    ["viewer"],
    [false, false] as const,
    [writeNodeSettingsRequest, readNodeSettingsRequest],
    [writeNodeSettingsResponse, readNodeSettingsResponse],
  ),
  reloadNode: method(
    "/blixard.v1.Cluster/ReloadNode",
    ["admin"],
    [false, false] as const,
    [writeReloadNodeRequest, readReloadNodeRequest],
    [writeReloadNodeResponse, readReloadNodeResponse],
  ),
  initialize: method(
    "/blixard.v1.Cluster/Initialize",
    ["admin"],
    [false, false] as const,
    [writeInitializeRequest, readInitializeRequest],
    [writeInitializeResponse, readInitializeResponse],
  ),
  createToken: method(
    "/blixard.v1.Cluster/CreateToken",
    ["admin"],
    [false, false] as const,
    [writeCreateTokenRequest, readCreateTokenRequest],
    [writeCreateTokenResponse, readCreateTokenResponse],
  ),
  joinCluster: method(
    "/blixard.v1.Cluster/JoinCluster",
    ["admin"],
    [false, false] as const,
    [writeJoinClusterRequest, readJoinClusterRequest],
    [writeJoinClusterResponse, readJoinClusterResponse],
  ),
  addMember: method(
    "/blixard.v1.Cluster/AddMember",
    ["stranger"],
    [false, false] as const,
    [writeAddMemberRequest, readAddMemberRequest],
    [writeAddMemberResponse, readAddMemberResponse],
  ),
  removeMember: method(
    "/blixard.v1.Cluster/RemoveMember",
    ["admin"],
    [false, false] as const,
    [writeRemoveMemberRequest, readRemoveMemberRequest],
    [writeRemoveMemberResponse, readRemoveMemberResponse],
  ),
  replaceMembers: method(
    "/blixard.v1.Cluster/ReplaceMembers",
    ["admin"],
    [false, false] as const,
    [writeReplaceMembersRequest, readReplaceMembersRequest],
    [writeReplaceMembersResponse, readReplaceMembersResponse],
  ),
  promoteMember: method(
    "/blixard.v1.Cluster/PromoteMember",
    ["admin"],
    [false, false] as const,
    [writePromoteMemberRequest, readPromoteMemberRequest],
    [writePromoteMemberResponse, readPromoteMemberResponse],
  ),
  readdress: method(
    "/blixard.v1.Cluster/Readdress",
    ["admin"],
    [false, false] as const,
    [writeReaddressRequest, readReaddressRequest],
    [writeReaddressResponse, readReaddressResponse],
  ),
  preferLeader: method(
    "/blixard.v1.Cluster/PreferLeader",
    ["admin"],
    [false, false] as const,
    [writePreferLeaderRequest, readPreferLeaderRequest],
    [writePreferLeaderResponse, readPreferLeaderResponse],
  ),
  setVoters: method(
    "/blixard.v1.Cluster/SetVoters",
    ["admin"],
    [false, false] as const,
    [writeSetVotersRequest, readSetVotersRequest],
    [writeSetVotersResponse, readSetVotersResponse],
  ),
  setTreeLimit: method(
    "/blixard.v1.Cluster/SetTreeLimit",
    ["admin"],
    [false, false] as const,
    [writeSetTreeLimitRequest, readSetTreeLimitRequest],
    [writeSetTreeLimitResponse, readSetTreeLimitResponse],
  ),
  setShards: method(
    "/blixard.v1.Cluster/SetShards",
    ["admin"],
    [false, false] as const,
    [writeSetShardsRequest, readSetShardsRequest],
    [writeSetShardsResponse, readSetShardsResponse],
  ),
  recoverShard: method(
    "/blixard.v1.Cluster/RecoverShard",
    ["admin"],
    [false, false] as const,
    [writeRecoverShardRequest, readRecoverShardRequest],
    [writeRecoverShardResponse, readRecoverShardResponse],
  ),
  transferLeadership: method(
    "/blixard.v1.Cluster/TransferLeadership",
    ["operator"],
    [false, false] as const,
    [writeTransferLeadershipRequest, readTransferLeadershipRequest],
    [writeTransferLeadershipResponse, readTransferLeadershipResponse],
  ),
  raiseLevel: method(
    "/blixard.v1.Cluster/RaiseLevel",
    ["admin"],
    [false, false] as const,
    [writeRaiseLevelRequest, readRaiseLevelRequest],
    [writeRaiseLevelResponse, readRaiseLevelResponse],
  ),
  secure: method(
    "/blixard.v1.Cluster/Secure",
    ["admin"],
    [false, false] as const,
    [writeSecureRequest, readSecureRequest],
    [writeSecureResponse, readSecureResponse],
  ),
  rotateCa: method(
    "/blixard.v1.Cluster/RotateCa",
    ["admin"],
    [false, false] as const,
    [writeRotateCaRequest, readRotateCaRequest],
    [writeRotateCaResponse, readRotateCaResponse],
  ),
  clusterStatus: method(
    "/blixard.v1.Cluster/ClusterStatus",
    ["node","viewer"],
    [false, false] as const,
    [writeClusterStatusRequest, readClusterStatusRequest],
    [writeClusterStatusResponse, readClusterStatusResponse],
  ),
  identify: method(
    "/blixard.v1.Cluster/Identify",
    ["stranger"],
    [false, false] as const,
    [writeIdentifyRequest, readIdentifyRequest],
    [writeIdentifyResponse, readIdentifyResponse],
  ),
  events: method(
    "/blixard.v1.Cluster/Events",
    ["viewer"],
    [false, true] as const,
    [writeEventsRequest, readEventsRequest],
    [writeEventsResponse, readEventsResponse],
  ),
  trace: method(
    "/blixard.v1.Cluster/Trace",
    ["node","operator"],
    [false, true] as const,
    [writeTraceRequest, readTraceRequest],
    [writeTracePart, readTracePart],
  ),
  recordCheckpoint: method(
    "/blixard.v1.Cluster/RecordCheckpoint",
    ["operator"],
    [false, false] as const,
    [writeRecordCheckpointRequest, readRecordCheckpointRequest],
    [writeRecordCheckpointResponse, readRecordCheckpointResponse],
  ),
  readCheckpoint: method(
    "/blixard.v1.Cluster/ReadCheckpoint",
    ["node"],
    [false, true] as const,
    [writeReadCheckpointRequest, readReadCheckpointRequest],
    [writeCheckpointPart, readCheckpointPart],
  ),
  setCheck: method(
    "/blixard.v1.Cluster/SetCheck",
    ["admin"],
    [false, false] as const,
    [writeSetCheckRequest, readSetCheckRequest],
    [writeSetCheckResponse, readSetCheckResponse],
  ),
  reportViolation: method(
    "/blixard.v1.Cluster/ReportViolation",
    ["operator"],
    [false, false] as const,
    [writeReportViolationRequest, readReportViolationRequest],
    [writeReportViolationResponse, readReportViolationResponse],
  ),
  acknowledgeViolation: method(
    "/blixard.v1.Cluster/AcknowledgeViolation",
    ["admin"],
    [false, false] as const,
    [writeAcknowledgeViolationRequest, readAcknowledgeViolationRequest],
    [writeAcknowledgement, readAcknowledgement],
  ),
  addUser: method(
    "/blixard.v1.Cluster/AddUser",
    ["admin"],
    [false, false] as const,
    [writeAddUserRequest, readAddUserRequest],
    [writeUserTokenResponse, readUserTokenResponse],
  ),
  createUserToken: method(
    "/blixard.v1.Cluster/CreateUserToken",
    ["admin"],
    [false, false] as const,
    [writeCreateUserTokenRequest, readCreateUserTokenRequest],
    [writeUserTokenResponse, readUserTokenResponse],
  ),
  createApiToken: method(
    "/blixard.v1.Cluster/CreateApiToken",
    ["admin"],
    [false, false] as const,
    [writeCreateApiTokenRequest, readCreateApiTokenRequest],
    [writeCreateApiTokenResponse, readCreateApiTokenResponse],
  ),
  revokeApiToken: method(
    "/blixard.v1.Cluster/RevokeApiToken",
    ["admin"],
    [false, false] as const,
    [writeRevokeApiTokenRequest, readRevokeApiTokenRequest],
    [writeRevokeApiTokenResponse, readRevokeApiTokenResponse],
  ),
  listUsers: method(
    "/blixard.v1.Cluster/ListUsers",
    ["viewer"],
    [false, false] as const,
    [writeListUsersRequest, readListUsersRequest],
    [writeListUsersResponse, readListUsersResponse],
  ),
  setUserRole: method(
    "/blixard.v1.Cluster/SetUserRole",
    ["admin"],
    [false, false] as const,
    [writeSetUserRoleRequest, readSetUserRoleRequest],
    [writeSetUserRoleResponse, readSetUserRoleResponse],
  ),
  removeUser: method(
    "/blixard.v1.Cluster/RemoveUser",
    ["admin"],
    [false, false] as const,
    [writeRemoveUserRequest, readRemoveUserRequest],
    [writeRemoveUserResponse, readRemoveUserResponse],
  ),
  createProject: method(
    "/blixard.v1.Cluster/CreateProject",
    ["admin"],
    [false, false] as const,
    [writeProjectRequest, readProjectRequest],
    [writeProjectResponse, readProjectResponse],
  ),
  setProject: method(
    "/blixard.v1.Cluster/SetProject",
    ["admin"],
    [false, false] as const,
    [writeProjectRequest, readProjectRequest],
    [writeProjectResponse, readProjectResponse],
  ),
  deleteProject: method(
    "/blixard.v1.Cluster/DeleteProject",
    ["admin"],
    [false, false] as const,
    [writeProjectRequest, readProjectRequest],
    [writeProjectResponse, readProjectResponse],
  ),
  setNotifyTarget: method(
    "/blixard.v1.Cluster/SetNotifyTarget",
    ["admin"],
    [false, false] as const,
    [writeSetNotifyTargetRequest, readSetNotifyTargetRequest],
    [writeNotifyTargetResponse, readNotifyTargetResponse],
  ),
  removeNotifyTarget: method(
    "/blixard.v1.Cluster/RemoveNotifyTarget",
    ["admin"],
    [false, false] as const,
    [writeNotifyTargetRequest, readNotifyTargetRequest],
    [writeNotifyTargetResponse, readNotifyTargetResponse],
  ),
  testNotifyTarget: method(
    "/blixard.v1.Cluster/TestNotifyTarget",
    ["admin"],
    [false, false] as const,
    [writeNotifyTargetRequest, readNotifyTargetRequest],
    [writeTestNotifyTargetResponse, readTestNotifyTargetResponse],
  ),
  listNotifyTargets: method(
    "/blixard.v1.Cluster/ListNotifyTargets",
    ["viewer"],
    [false, false] as const,
    [writeListNotifyTargetsRequest, readListNotifyTargetsRequest],
    [writeListNotifyTargetsResponse, readListNotifyTargetsResponse],
  ),
  listProjects: method(
    "/blixard.v1.Cluster/ListProjects",
    ["viewer"],
    [false, false] as const,
    [writeListProjectsRequest, readListProjectsRequest],
    [writeListProjectsResponse, readListProjectsResponse],
  ),
  createNetwork: method(
    "/blixard.v1.Cluster/CreateNetwork",
    ["admin"],
    [false, false] as const,
    [writeNetworkRequest, readNetworkRequest],
    [writeNetworkResponse, readNetworkResponse],
  ),
  deleteNetwork: method(
    "/blixard.v1.Cluster/DeleteNetwork",
    ["admin"],
    [false, false] as const,
    [writeNetworkRequest, readNetworkRequest],
    [writeNetworkResponse, readNetworkResponse],
  ),
  listNetworks: method(
    "/blixard.v1.Cluster/ListNetworks",
    ["viewer"],
    [false, false] as const,
    [writeListNetworksRequest, readListNetworksRequest],
    [writeListNetworksResponse, readListNetworksResponse],
  ),
  networkStatus: method(
    "/blixard.v1.Cluster/NetworkStatus",
    ["node","viewer"],
    [false, false] as const,
    [writeNetworkStatusRequest, readNetworkStatusRequest],
    [writeNetworkStatusResponse, readNetworkStatusResponse],
  ),
  tunnelKey: method(
    "/blixard.v1.Cluster/TunnelKey",
    ["node"],
    [false, false] as const,
    [writeTunnelKeyRequest, readTunnelKeyRequest],
    [writeTunnelKeyResponse, readTunnelKeyResponse],
  ),
  login: method(
    "/blixard.v1.Cluster/Login",
    ["stranger"],
    [false, false] as const,
    [writeLoginRequest, readLoginRequest],
    [writeLoginResponse, readLoginResponse],
  ),
  getWeb: method(
    "/blixard.v1.Cluster/GetWeb",
    ["viewer"],
    [false, false] as const,
    [writeGetWebRequest, readGetWebRequest],
    [writeWebStatus, readWebStatus],
  ),
  setWeb: method(
    "/blixard.v1.Cluster/SetWeb",
    ["admin"],
    [false, false] as const,
    [writeSetWebRequest, readSetWebRequest],
    [writeSetWebResponse, readSetWebResponse],
  ),
  checkLogin: method(
    "/blixard.v1.Cluster/CheckLogin",
    ["web"],
    [false, false] as const,
    [writeLoginSecret, readLoginSecret],
    [writeCallerStatus, readCallerStatus],
  ),
  passwordLogin: method(
    "/blixard.v1.Cluster/PasswordLogin",
    ["web"],
    [false, false] as const,
    [writePasswordRequest, readPasswordRequest],
    [writeWebLogin, readWebLogin],
  ),
  setPassword: method(
    "/blixard.v1.Cluster/SetPassword",
    ["web"],
    [false, false] as const,
    [writePasswordRequest, readPasswordRequest],
    [writeWebLogin, readWebLogin],
  ),
  beginOidcLogin: method(
    "/blixard.v1.Cluster/BeginOidcLogin",
    ["web"],
    [false, false] as const,
    [writeOidcLoginRequest, readOidcLoginRequest],
    [writeOidcRedirection, readOidcRedirection],
  ),
  finishOidcLogin: method(
    "/blixard.v1.Cluster/FinishOidcLogin",
    ["web"],
    [false, false] as const,
    [writeOidcLoginRequest, readOidcLoginRequest],
    [writeWebLogin, readWebLogin],
  ),
  createLoginTicket: method(
    "/blixard.v1.Cluster/CreateLoginTicket",
    ["web"],
    [false, false] as const,
    [writeLoginSecret, readLoginSecret],
    [writeLoginTicket, readLoginTicket],
  ),
  moveLogin: method(
    "/blixard.v1.Cluster/MoveLogin",
    ["web"],
    [false, false] as const,
    [writeLoginTicket, readLoginTicket],
    [writeWebLogin, readWebLogin],
  ),
  logout: method(
    "/blixard.v1.Cluster/Logout",
    ["web"],
    [false, false] as const,
    [writeLoginSecret, readLoginSecret],
    [writeLogoutResponse, readLogoutResponse],
  ),
  contacts: method(
    "/blixard.v1.Cluster/Contacts",
    ["viewer"],
    [false, false] as const,
    [writeContactsRequest, readContactsRequest],
    [writeContactsResponse, readContactsResponse],
  ),
  backup: method(
    "/blixard.v1.Cluster/Backup",
    ["admin"],
    [false, true] as const,
    [writeBackupRequest, readBackupRequest],
    [writeBackupChunk, readBackupChunk],
  ),
  getFailover: method(
    "/blixard.v1.Cluster/GetFailover",
    ["viewer"],
    [false, false] as const,
    [writeGetFailoverRequest, readGetFailoverRequest],
    [writeFailoverTimes, readFailoverTimes],
  ),
  setFailover: method(
    "/blixard.v1.Cluster/SetFailover",
    ["admin"],
    [false, false] as const,
    [writeSetFailoverRequest, readSetFailoverRequest],
    [writeFailoverTimes, readFailoverTimes],
  ),
  planMaintenance: method(
    "/blixard.v1.Cluster/PlanMaintenance",
    ["viewer"],
    [false, false] as const,
    [writeMaintenanceRequest, readMaintenanceRequest],
    [writeMaintenancePlan, readMaintenancePlan],
  ),
  startMaintenance: method(
    "/blixard.v1.Cluster/StartMaintenance",
    ["admin"],
    [false, false] as const,
    [writeMaintenanceRequest, readMaintenanceRequest],
    [writeMaintenanceStatus, readMaintenanceStatus],
  ),
  stopMaintenance: method(
    "/blixard.v1.Cluster/StopMaintenance",
    ["admin"],
    [false, false] as const,
    [writeStopMaintenanceRequest, readStopMaintenanceRequest],
    [writeMaintenanceStatus, readMaintenanceStatus],
  ),
  getMaintenance: method(
    "/blixard.v1.Cluster/GetMaintenance",
    ["viewer"],
    [false, false] as const,
    [writeGetMaintenanceRequest, readGetMaintenanceRequest],
    [writeMaintenanceStatus, readMaintenanceStatus],
  ),
  beginShutdown: method(
    "/blixard.v1.Cluster/BeginShutdown",
    ["admin"],
    [false, false] as const,
    [writeShutdownRequest, readShutdownRequest],
    [writeShutdownStatus, readShutdownStatus],
  ),
  beginStartup: method(
    "/blixard.v1.Cluster/BeginStartup",
    ["admin"],
    [false, false] as const,
    [writeShutdownRequest, readShutdownRequest],
    [writeShutdownStatus, readShutdownStatus],
  ),
  getShutdown: method(
    "/blixard.v1.Cluster/GetShutdown",
    ["viewer"],
    [false, false] as const,
    [writeGetShutdownRequest, readGetShutdownRequest],
    [writeShutdownStatus, readShutdownStatus],
  ),
  setSchedule: method(
    "/blixard.v1.Cluster/SetSchedule",
    ["admin"],
    [false, false] as const,
    [writeSetScheduleRequest, readSetScheduleRequest],
    [writeScheduleResponse, readScheduleResponse],
  ),
  removeSchedule: method(
    "/blixard.v1.Cluster/RemoveSchedule",
    ["admin"],
    [false, false] as const,
    [writeScheduleRequest, readScheduleRequest],
    [writeScheduleResponse, readScheduleResponse],
  ),
  listBackupFiles: method(
    "/blixard.v1.Cluster/ListBackupFiles",
    ["node","viewer"],
    [false, false] as const,
    [writeListBackupFilesRequest, readListBackupFilesRequest],
    [writeListBackupFilesResponse, readListBackupFilesResponse],
  ),
  restoreBackup: method(
    "/blixard.v1.Cluster/RestoreBackup",
    ["node","operator"],
    [false, false] as const,
    [writeRestoreBackupRequest, readRestoreBackupRequest],
    [writeRestoreView, readRestoreView],
  ),
  listRestores: method(
    "/blixard.v1.Cluster/ListRestores",
    ["node","viewer"],
    [false, false] as const,
    [writeListRestoresRequest, readListRestoresRequest],
    [writeListRestoresResponse, readListRestoresResponse],
  ),
  runSchedule: method(
    "/blixard.v1.Cluster/RunSchedule",
    ["operator"],
    [false, false] as const,
    [writeScheduleRequest, readScheduleRequest],
    [writeScheduleResponse, readScheduleResponse],
  ),
  listBackups: method(
    "/blixard.v1.Cluster/ListBackups",
    ["viewer"],
    [false, false] as const,
    [writeListBackupsRequest, readListBackupsRequest],
    [writeListBackupsResponse, readListBackupsResponse],
  ),
  readScheduleKey: method(
    "/blixard.v1.Cluster/ReadScheduleKey",
    ["admin"],
    [false, false] as const,
    [writeScheduleRequest, readScheduleRequest],
    [writeS3Key, readS3Key],
  ),
};

export const kvMethods = {
  put: method(
    "/blixard.v1.Kv/Put",
    ["operator"],
    [false, false] as const,
    [writeKvPutRequest, readKvPutRequest],
    [writeKvWriteResponse, readKvWriteResponse],
  ),
  putIfAbsent: method(
    "/blixard.v1.Kv/PutIfAbsent",
    ["operator"],
    [false, false] as const,
    [writeKvPutRequest, readKvPutRequest],
    [writeKvWriteResponse, readKvWriteResponse],
  ),
  compareAndSwap: method(
    "/blixard.v1.Kv/CompareAndSwap",
    ["operator"],
    [false, false] as const,
    [writeKvCompareAndSwapRequest, readKvCompareAndSwapRequest],
    [writeKvWriteResponse, readKvWriteResponse],
  ),
  delete: method(
    "/blixard.v1.Kv/Delete",
    ["operator"],
    [false, false] as const,
    [writeKvDeleteRequest, readKvDeleteRequest],
    [writeKvWriteResponse, readKvWriteResponse],
  ),
  get: method(
    "/blixard.v1.Kv/Get",
    ["operator"],
    [false, false] as const,
    [writeKvGetRequest, readKvGetRequest],
    [writeKvGetResponse, readKvGetResponse],
  ),
  list: method(
    "/blixard.v1.Kv/List",
    ["operator"],
    [false, false] as const,
    [writeKvListRequest, readKvListRequest],
    [writeKvListResponse, readKvListResponse],
  ),
  batch: method(
    "/blixard.v1.Kv/Batch",
    ["operator"],
    [false, false] as const,
    [writeKvBatchRequest, readKvBatchRequest],
    [writeKvBatchResponse, readKvBatchResponse],
  ),
  watch: method(
    "/blixard.v1.Kv/Watch",
    ["operator"],
    [false, true] as const,
    [writeKvWatchRequest, readKvWatchRequest],
    [writeKvWatchResponse, readKvWatchResponse],
  ),
  session: method(
    "/blixard.v1.Kv/Session",
    ["operator"],
    [true, true] as const,
    [writeSessionRequest, readSessionRequest],
    [writeSessionResponse, readSessionResponse],
  ),
};

export const vmMethods = {
  create: method(
    "/blixard.v1.Vm/Create",
    ["operator"],
    [false, false] as const,
    [writeVmCreateRequest, readVmCreateRequest],
    [writeVmResponse, readVmResponse],
  ),
  start: method(
    "/blixard.v1.Vm/Start",
    ["operator"],
    [false, false] as const,
    [writeVmNameRequest, readVmNameRequest],
    [writeVmResponse, readVmResponse],
  ),
  stop: method(
    "/blixard.v1.Vm/Stop",
    ["operator"],
    [false, false] as const,
    [writeVmStopRequest, readVmStopRequest],
    [writeVmResponse, readVmResponse],
  ),
  delete: method(
    "/blixard.v1.Vm/Delete",
    ["operator"],
    [false, false] as const,
    [writeVmNameRequest, readVmNameRequest],
    [writeVmResponse, readVmResponse],
  ),
  list: method(
    "/blixard.v1.Vm/List",
    ["viewer"],
    [false, false] as const,
    [writeVmListRequest, readVmListRequest],
    [writeVmListResponse, readVmListResponse],
  ),
  get: method(
    "/blixard.v1.Vm/Get",
    ["viewer"],
    [false, false] as const,
    [writeVmGetRequest, readVmGetRequest],
    [writeVmResponse, readVmResponse],
  ),
  logs: method(
    "/blixard.v1.Vm/Logs",
    ["node","viewer"],
    [false, true] as const,
    [writeVmLogsRequest, readVmLogsRequest],
    [writeVmLogsChunk, readVmLogsChunk],
  ),
  type: method(
    "/blixard.v1.Vm/Type",
    ["node","operator"],
    [false, false] as const,
    [writeVmTypeRequest, readVmTypeRequest],
    [writeVmTypeResponse, readVmTypeResponse],
  ),
  inspect: method(
    "/blixard.v1.Vm/Inspect",
    ["node","viewer"],
    [false, false] as const,
    [writeVmNameRequest, readVmNameRequest],
    [writeVmInspectResponse, readVmInspectResponse],
  ),
  usage: method(
    "/blixard.v1.Vm/Usage",
    ["node","viewer"],
    [false, false] as const,
    [writeUsageRequest, readUsageRequest],
    [writeUsageResponse, readUsageResponse],
  ),
  exec: method(
    "/blixard.v1.Vm/Exec",
    ["node","operator"],
    [false, true] as const,
    [writeVmExecRequest, readVmExecRequest],
    [writeVmExecChunk, readVmExecChunk],
  ),
  vnc: method(
    "/blixard.v1.Vm/Vnc",
    ["node","operator"],
    [false, true] as const,
    [writeVmVncRequest, readVmVncRequest],
    [writeVmExecChunk, readVmExecChunk],
  ),
  ssh: method(
    "/blixard.v1.Vm/Ssh",
    ["node","operator"],
    [false, true] as const,
    [writeVmSshRequest, readVmSshRequest],
    [writeVmExecChunk, readVmExecChunk],
  ),
  feed: method(
    "/blixard.v1.Vm/Feed",
    ["node","operator"],
    [false, false] as const,
    [writeVmFeedRequest, readVmFeedRequest],
    [writeVmFeedResponse, readVmFeedResponse],
  ),
  pause: method(
    "/blixard.v1.Vm/Pause",
    ["operator"],
    [false, false] as const,
    [writeVmNameRequest, readVmNameRequest],
    [writeVmResponse, readVmResponse],
  ),
  resume: method(
    "/blixard.v1.Vm/Resume",
    ["operator"],
    [false, false] as const,
    [writeVmNameRequest, readVmNameRequest],
    [writeVmResponse, readVmResponse],
  ),
  restart: method(
    "/blixard.v1.Vm/Restart",
    ["operator"],
    [false, false] as const,
    [writeVmStopRequest, readVmStopRequest],
    [writeVmResponse, readVmResponse],
  ),
  migrate: method(
    "/blixard.v1.Vm/Migrate",
    ["operator"],
    [false, false] as const,
    [writeVmMigrateRequest, readVmMigrateRequest],
    [writeVmResponse, readVmResponse],
  ),
  carry: method(
    "/blixard.v1.Vm/Carry",
    ["node"],
    [false, true] as const,
    [writeVmCarryRequest, readVmCarryRequest],
    [writeVmCarryChunk, readVmCarryChunk],
  ),
  mirrorDisk: method(
    "/blixard.v1.Vm/MirrorDisk",
    ["node"],
    [true, true] as const,
    [writeVmDiskBytes, readVmDiskBytes],
    [writeVmDiskBytes, readVmDiskBytes],
  ),
  readDisk: method(
    "/blixard.v1.Vm/ReadDisk",
    ["node"],
    [false, true] as const,
    [writeVmDiskRequest, readVmDiskRequest],
    [writeVmDiskPiece, readVmDiskPiece],
  ),
  linkCopy: method(
    "/blixard.v1.Vm/LinkCopy",
    ["node"],
    [false, false] as const,
    [writeLinkCopyRequest, readLinkCopyRequest],
    [writeLinkCopyResponse, readLinkCopyResponse],
  ),
  listVolumes: method(
    "/blixard.v1.Vm/ListVolumes",
    ["viewer"],
    [false, false] as const,
    [writeVolumeListRequest, readVolumeListRequest],
    [writeVolumeListResponse, readVolumeListResponse],
  ),
  forgetVolume: method(
    "/blixard.v1.Vm/ForgetVolume",
    ["operator"],
    [false, false] as const,
    [writeVolumeForgetRequest, readVolumeForgetRequest],
    [writeVolumeForgetResponse, readVolumeForgetResponse],
  ),
  importVolume: method(
    "/blixard.v1.Vm/ImportVolume",
    ["node","admin"],
    [false, false] as const,
    [writeVolumeImportRequest, readVolumeImportRequest],
    [writeVmResponse, readVmResponse],
  ),
  acknowledgeDamage: method(
    "/blixard.v1.Vm/AcknowledgeDamage",
    ["operator"],
    [false, false] as const,
    [writeVmNameRequest, readVmNameRequest],
    [writeDamageAcknowledged, readDamageAcknowledged],
  ),
  salvageDisk: method(
    "/blixard.v1.Vm/SalvageDisk",
    ["node"],
    [false, false] as const,
    [writeVmNameRequest, readVmNameRequest],
    [writeVmResponse, readVmResponse],
  ),
  growDisk: method(
    "/blixard.v1.Vm/GrowDisk",
    ["operator"],
    [false, false] as const,
    [writeGrowDiskRequest, readGrowDiskRequest],
    [writeGrowDiskResponse, readGrowDiskResponse],
  ),
  set: method(
    "/blixard.v1.Vm/Set",
    ["operator"],
    [false, false] as const,
    [writeVmSetRequest, readVmSetRequest],
    [writeVmSetResponse, readVmSetResponse],
  ),
  rename: method(
    "/blixard.v1.Vm/Rename",
    ["operator"],
    [false, false] as const,
    [writeVmRenameRequest, readVmRenameRequest],
    [writeVmResponse, readVmResponse],
  ),
  createVolume: method(
    "/blixard.v1.Vm/CreateVolume",
    ["operator"],
    [false, false] as const,
    [writeVolumeCreateRequest, readVolumeCreateRequest],
    [writeVolumeCreateResponse, readVolumeCreateResponse],
  ),
  detachVolume: method(
    "/blixard.v1.Vm/DetachVolume",
    ["operator"],
    [false, false] as const,
    [writeVolumeChangeRequest, readVolumeChangeRequest],
    [writeVolumeChangeResponse, readVolumeChangeResponse],
  ),
  attachVolume: method(
    "/blixard.v1.Vm/AttachVolume",
    ["operator"],
    [false, false] as const,
    [writeVolumeChangeRequest, readVolumeChangeRequest],
    [writeVolumeChangeResponse, readVolumeChangeResponse],
  ),
  deleteVolume: method(
    "/blixard.v1.Vm/DeleteVolume",
    ["operator"],
    [false, false] as const,
    [writeVolumeChangeRequest, readVolumeChangeRequest],
    [writeVolumeChangeResponse, readVolumeChangeResponse],
  ),
  extendDisk: method(
    "/blixard.v1.Vm/ExtendDisk",
    ["node"],
    [false, false] as const,
    [writeExtendDiskRequest, readExtendDiskRequest],
    [writeExtendDiskResponse, readExtendDiskResponse],
  ),
  listSnapshots: method(
    "/blixard.v1.Vm/ListSnapshots",
    ["node","viewer"],
    [false, false] as const,
    [writeSnapshotListRequest, readSnapshotListRequest],
    [writeSnapshotListResponse, readSnapshotListResponse],
  ),
  changeSnapshot: method(
    "/blixard.v1.Vm/ChangeSnapshot",
    ["node","operator"],
    [false, true] as const,
    [writeSnapshotRequest, readSnapshotRequest],
    [writeSnapshotProgress, readSnapshotProgress],
  ),
  listLocalSnapshots: method(
    "/blixard.v1.Vm/ListLocalSnapshots",
    ["node"],
    [false, false] as const,
    [writeLocalSnapshotRequest, readLocalSnapshotRequest],
    [writeSnapshotListResponse, readSnapshotListResponse],
  ),
  readLocalSnapshot: method(
    "/blixard.v1.Vm/ReadLocalSnapshot",
    ["node"],
    [false, true] as const,
    [writeLocalSnapshotRequest, readLocalSnapshotRequest],
    [writeVmDiskPiece, readVmDiskPiece],
  ),
  deleteLocalSnapshot: method(
    "/blixard.v1.Vm/DeleteLocalSnapshot",
    ["node"],
    [false, false] as const,
    [writeLocalSnapshotRequest, readLocalSnapshotRequest],
    [writeLocalSnapshotDeleted, readLocalSnapshotDeleted],
  ),
  holdDisk: method(
    "/blixard.v1.Vm/HoldDisk",
    ["node","operator"],
    [false, true] as const,
    [writeHoldDiskRequest, readHoldDiskRequest],
    [writeHeldDisk, readHeldDisk],
  ),
  readHeldDisk: method(
    "/blixard.v1.Vm/ReadHeldDisk",
    ["node","operator"],
    [false, true] as const,
    [writeHeldDiskRequest, readHeldDiskRequest],
    [writeVmDiskPiece, readVmDiskPiece],
  ),
  receiveDisk: method(
    "/blixard.v1.Vm/ReceiveDisk",
    ["node","operator"],
    [false, true] as const,
    [writeReceiveDiskRequest, readReceiveDiskRequest],
    [writeIncomingDisk, readIncomingDisk],
  ),
  writeDisk: method(
    "/blixard.v1.Vm/WriteDisk",
    ["node","operator"],
    [false, false] as const,
    [writeDiskChunk, readDiskChunk],
    [writeDiskChunkWritten, readDiskChunkWritten],
  ),
  createWithDisk: method(
    "/blixard.v1.Vm/CreateWithDisk",
    ["node","operator"],
    [false, false] as const,
    [writeVmRestoreRequest, readVmRestoreRequest],
    [writeVmResponse, readVmResponse],
  ),
  replaceDisk: method(
    "/blixard.v1.Vm/ReplaceDisk",
    ["node","operator"],
    [false, false] as const,
    [writeReplaceDiskRequest, readReplaceDiskRequest],
    [writeReplaceDiskResponse, readReplaceDiskResponse],
  ),
  plan: method(
    "/blixard.v1.Vm/Plan",
    ["viewer"],
    [false, false] as const,
    [writeVmCreateRequest, readVmCreateRequest],
    [writeVmPlanResponse, readVmPlanResponse],
  ),
  planMigrate: method(
    "/blixard.v1.Vm/PlanMigrate",
    ["viewer"],
    [false, false] as const,
    [writePlanMigrateRequest, readPlanMigrateRequest],
    [writeMigratePlan, readMigratePlan],
  ),
};

export const serviceMethods = {
  start: method(
    "/blixard.v1.Service/Start",
    ["admin"],
    [false, false] as const,
    [writeVmCreateRequest, readVmCreateRequest],
    [writeVmResponse, readVmResponse],
  ),
  stop: method(
    "/blixard.v1.Service/Stop",
    ["operator"],
    [false, false] as const,
    [writeVmStopRequest, readVmStopRequest],
    [writeVmResponse, readVmResponse],
  ),
  restart: method(
    "/blixard.v1.Service/Restart",
    ["operator"],
    [false, false] as const,
    [writeVmStopRequest, readVmStopRequest],
    [writeVmResponse, readVmResponse],
  ),
  remove: method(
    "/blixard.v1.Service/Remove",
    ["operator"],
    [false, false] as const,
    [writeVmNameRequest, readVmNameRequest],
    [writeVmResponse, readVmResponse],
  ),
  plan: method(
    "/blixard.v1.Service/Plan",
    ["viewer"],
    [false, false] as const,
    [writeVmCreateRequest, readVmCreateRequest],
    [writeVmPlanResponse, readVmPlanResponse],
  ),
  migrate: method(
    "/blixard.v1.Service/Migrate",
    ["operator"],
    [false, false] as const,
    [writeVmMigrateRequest, readVmMigrateRequest],
    [writeVmResponse, readVmResponse],
  ),
  list: method(
    "/blixard.v1.Service/List",
    ["viewer"],
    [false, false] as const,
    [writeVmListRequest, readVmListRequest],
    [writeVmListResponse, readVmListResponse],
  ),
  get: method(
    "/blixard.v1.Service/Get",
    ["viewer"],
    [false, false] as const,
    [writeVmGetRequest, readVmGetRequest],
    [writeVmResponse, readVmResponse],
  ),
  logs: method(
    "/blixard.v1.Service/Logs",
    ["viewer"],
    [false, true] as const,
    [writeVmLogsRequest, readVmLogsRequest],
    [writeVmLogsChunk, readVmLogsChunk],
  ),
};

export const taskMethods = {
  submit: method(
    "/blixard.v1.Task/Submit",
    ["admin"],
    [false, false] as const,
    [writeVmCreateRequest, readVmCreateRequest],
    [writeVmResponse, readVmResponse],
  ),
  cancel: method(
    "/blixard.v1.Task/Cancel",
    ["operator"],
    [false, false] as const,
    [writeVmStopRequest, readVmStopRequest],
    [writeVmResponse, readVmResponse],
  ),
  remove: method(
    "/blixard.v1.Task/Remove",
    ["operator"],
    [false, false] as const,
    [writeVmNameRequest, readVmNameRequest],
    [writeVmResponse, readVmResponse],
  ),
  list: method(
    "/blixard.v1.Task/List",
    ["viewer"],
    [false, false] as const,
    [writeVmListRequest, readVmListRequest],
    [writeVmListResponse, readVmListResponse],
  ),
  get: method(
    "/blixard.v1.Task/Get",
    ["viewer"],
    [false, false] as const,
    [writeVmGetRequest, readVmGetRequest],
    [writeVmResponse, readVmResponse],
  ),
  logs: method(
    "/blixard.v1.Task/Logs",
    ["viewer"],
    [false, true] as const,
    [writeVmLogsRequest, readVmLogsRequest],
    [writeVmLogsChunk, readVmLogsChunk],
  ),
};

export const workerMethods = {
  register: method(
    "/blixard.v1.Worker/Register",
    ["node","admin"],
    [false, false] as const,
    [writeWorkerRegisterRequest, readWorkerRegisterRequest],
    [writeWorkerResponse, readWorkerResponse],
  ),
  list: method(
    "/blixard.v1.Worker/List",
    ["node","viewer"],
    [false, false] as const,
    [writeWorkerListRequest, readWorkerListRequest],
    [writeWorkerListResponse, readWorkerListResponse],
  ),
  setAdmin: method(
    "/blixard.v1.Worker/SetAdmin",
    ["operator"],
    [false, false] as const,
    [writeWorkerAdminRequest, readWorkerAdminRequest],
    [writeWorkerResponse, readWorkerResponse],
  ),
  planDrain: method(
    "/blixard.v1.Worker/PlanDrain",
    ["viewer"],
    [false, false] as const,
    [writePlanDrainRequest, readPlanDrainRequest],
    [writeMovePlanResponse, readMovePlanResponse],
  ),
  planBalance: method(
    "/blixard.v1.Worker/PlanBalance",
    ["viewer"],
    [false, false] as const,
    [writePlanBalanceRequest, readPlanBalanceRequest],
    [writeBalancePlanResponse, readBalancePlanResponse],
  ),
  remove: method(
    "/blixard.v1.Worker/Remove",
    ["admin"],
    [false, false] as const,
    [writeWorkerRemoveRequest, readWorkerRemoveRequest],
    [writeWorkerResponse, readWorkerResponse],
  ),
  reservations: method(
    "/blixard.v1.Worker/Reservations",
    ["viewer"],
    [false, false] as const,
    [writeWorkerListRequest, readWorkerListRequest],
    [writeReservationListResponse, readReservationListResponse],
  ),
  usage: method(
    "/blixard.v1.Worker/Usage",
    ["node","viewer"],
    [false, false] as const,
    [writeUsageRequest, readUsageRequest],
    [writeUsageResponse, readUsageResponse],
  ),
  handOverSamples: method(
    "/blixard.v1.Worker/HandOverSamples",
    ["node"],
    [false, false] as const,
    [writeHandOverSamplesRequest, readHandOverSamplesRequest],
    [writeHandOverSamplesResponse, readHandOverSamplesResponse],
  ),
};

export const imageMethods = {
  list: method(
    "/blixard.v1.Image/List",
    ["viewer"],
    [false, false] as const,
    [writeImageListRequest, readImageListRequest],
    [writeImageListResponse, readImageListResponse],
  ),
  upload: method(
    "/blixard.v1.Image/Upload",
    ["operator"],
    [false, false] as const,
    [writeImageUploadRequest, readImageUploadRequest],
    [writeImageUploadResponse, readImageUploadResponse],
  ),
  add: method(
    "/blixard.v1.Image/Add",
    ["operator"],
    [false, false] as const,
    [writeImageAddRequest, readImageAddRequest],
    [writeImageResponse, readImageResponse],
  ),
  remove: method(
    "/blixard.v1.Image/Remove",
    ["operator"],
    [false, false] as const,
    [writeImageRemoveRequest, readImageRemoveRequest],
    [writeImageResponse, readImageResponse],
  ),
  pull: method(
    "/blixard.v1.Image/Pull",
    ["node","operator"],
    [false, true] as const,
    [writeImagePullRequest, readImagePullRequest],
    [writeImageProgress, readImageProgress],
  ),
  fetch: method(
    "/blixard.v1.Image/Fetch",
    ["node","operator"],
    [false, true] as const,
    [writeImageFetchRequest, readImageFetchRequest],
    [writeImagePiece, readImagePiece],
  ),
};

/**
 * Client channels of grpc-js, configured to detect failures and reconnect quickly. Channels share no state. This file
 * also has the limits and timeouts that other connections use.
 */

import type { Socket } from "node:net";
import { type ChannelOptions, Client } from "@grpc/grpc-js";
import { hungDaemonMs } from "../base/time-limits.ts";
import type { NodeId } from "../core/raft/message.ts";
import { dialTarget, parseAddress } from "./address.ts";
import { createChannelCredentials } from "./access/credentials.ts";
import type { Security } from "./access/security.ts";

/** Maximum size of one message in both directions. It is checked before memory is allocated. */
export const maxMessageBytes = 4 * 1024 * 1024;
/** Maximum size of the value or body in a message; the rest is reserved for its other fields. */
export const largestBodyBytes = maxMessageBytes - 64 * 1024;

/** Message limits and keepalive settings for clients and servers. */
const commonOptions: ChannelOptions = {
  "grpc.max_receive_message_length": maxMessageBytes,
  "grpc.max_send_message_length": maxMessageBytes,
  "grpc.keepalive_time_ms": 1000,
  "grpc.keepalive_permit_without_calls": 1,
  "grpc.enable_channelz": 0,
};

/**
 * The server cannot distinguish daemons from commands. The keepalive timeout must be long enough for a command on a
 * busy machine; a daemon that is disconnected connects again.
 */
export const serverOptions: ChannelOptions = { ...commonOptions, "grpc.keepalive_timeout_ms": 3_000 };

const channelOptions: ChannelOptions = {
  ...commonOptions,
  "grpc.initial_reconnect_backoff_ms": 50,
  "grpc.max_reconnect_backoff_ms": 500,
  "grpc.use_local_subchannel_pool": 1,
  "grpc.enable_retries": 0,
  "grpc.enable_http_proxy": 0,
  "grpc.service_config_disable_resolution": 1,
};

/**
 * Interval of the pings on a stream that a daemon has opened to a peer. A silent peer is detected within 1.5 s. If it
 * was only slow, it costs a new connection: Raft and forwarded requests repeat what was lost.
 */
export const peerSilenceMs = 500;
/** Seconds of silence after which a daemon closes a connection that a peer has opened. */
export const peerGoneS = 4;
/**
 * Detects a failed worker during the copy of a disk, for which the writes of a guest may wait. After this time without
 * an answer to a ping, the outcome of a call is unknown.
 */
export const daemonSilenceMs = 5_000;

/** Flow-control window of clients. With HTTP/2's default of 64 KiB, large responses would wait for window updates. */
const windowBytes = 1024 * 1024;

export interface ChannelSettings {
  /** Keepalive timeout. With a short one, a command would leave a busy daemon before it learns the outcome. */
  readonly silenceMs?: number | undefined;
  /** The node that must answer. */
  readonly node?: NodeId | undefined;
  /** Path of a Unix socket that is used instead of the address. */
  readonly socket?: string | undefined;
  /** Called for each connection that the other machine has accepted, before any handshake. */
  readonly onAccepted?: (socket: Socket) => void;
}

/** Creates a channel, which connects when it is first used. Throws `UserError` if the address is malformed. */
export function openChannel(
  address: string,
  security: Security,
  { silenceMs = hungDaemonMs, node, socket, onAccepted = () => {} }: ChannelSettings = {},
): Client {
  const target = socket === undefined ? dialTarget(parseAddress(address)) : `unix:${socket}`;
  const options = {
    ...channelOptions,
    "grpc.keepalive_timeout_ms": silenceMs,
    "grpc-node.flow_control_window": windowBytes,
  };
  return new Client(target, createChannelCredentials(security, node, onAccepted), options);
}

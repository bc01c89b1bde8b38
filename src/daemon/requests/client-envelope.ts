/** Adds to envelopes who has sent a request, with which credential, and from where. */

import { randomUUID } from "node:crypto";
import type { Command, Envelope } from "../../core/state-machine/model/commands.ts";
import { eventLogLevel, levelOf } from "../../core/state-machine/model/level.ts";
import { requestOrigin } from "../../core/state-machine/model/access/request-origin.ts";
import type { ReplicatedState } from "../../core/state-machine/state/state.ts";
import type { Caller } from "../../transport/access/caller.ts";
import { clientIdOf } from "./client-id.ts";
import { oneTimeEnvelope } from "./one-time-envelope.ts";
import { type Projects, projectsField } from "../../core/state-machine/model/access/project-rights.ts";

interface Sender {
  readonly credential?: string | undefined;
  readonly source?: string | undefined;
  readonly projects?: Projects;
}

/** Adds the origin and the projects of the sender, if the level of the cluster allows it. Nodes have neither. */
export function withOrigin(state: ReplicatedState, envelope: Envelope, sender: Sender | Caller): Envelope {
  if (levelOf(state) < eventLogLevel || envelope.command.kind.startsWith("kv-")) return envelope;
  const { credential, source, projects } = sender as Sender;
  const origin = requestOrigin(credential, source);
  return { ...envelope, ...(Object.keys(origin).length > 0 && { origin }), ...projectsField(projects) };
}

/** Returns an envelope with a session of its own, for a command that `caller` has caused. */
export function clientEnvelope(state: ReplicatedState, command: Command, caller: Caller): Envelope {
  return withOrigin(state, oneTimeEnvelope(command, clientIdOf(caller, randomUUID())), caller);
}

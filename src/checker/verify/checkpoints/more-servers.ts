import { FunctionValue, functionFrom, type Value } from "../../tla/values/values.ts";
import { State } from "../../tla/search/state.ts";

/**
 * Returns `state` for a specification with more servers. `initial` is an initial state of that specification. Each
 * function over the former servers gets the initial values of the new ones. So the result is the state that the same
 * steps would have led to if all servers had been there from the beginning.
 */
export function withMoreServers(state: State, initial: State, former: ReadonlySet<string>): State {
  return new State(
    initial.table,
    state.values.map((value, at) => widened(value, initial.values[at] as Value, former)),
  );
}

function widened(value: Value, initial: Value, former: ReadonlySet<string>): Value {
  if (!isOver(value, former) || !(initial instanceof FunctionValue) || initial.size <= former.size) return value;
  const servers = initial.keys();
  return functionFrom(
    servers.map((server) => {
      const now = value.get(server);
      const atFirst = initial.get(server) as Value;
      return [server, now === undefined ? atFirst : widened(now, atFirst, former)];
    }),
  );
}

function isOver(value: Value, servers: ReadonlySet<string>): value is FunctionValue {
  if (!(value instanceof FunctionValue) || value.size !== servers.size) return false;
  return value.keys().every((key) => typeof key === "string" && servers.has(key));
}

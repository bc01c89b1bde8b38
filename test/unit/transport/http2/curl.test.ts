import { execFile, execFileSync } from "node:child_process";
import { expect, test } from "vitest";
import { kvMethods, vmMethods } from "../../../../src/transport/messages.generated.ts";
import { skipWithout } from "../../../optional-programs.ts";
import { handlersOf, startServer } from "../loopback.ts";

test.for([kvMethods.put.path, vmMethods.logs.path])(
  "curl, which sends a content-length, can call %s",
  async (path, context) => {
    skipWithout(context, "curl");
    if (!execFileSync("curl", ["--version"]).includes("HTTP2")) context.skip("this curl lacks HTTP/2");
    const logs = async function* () {
      yield {};
    };
    const { address } = await startServer(handlersOf({ kv: { put: async () => ({}) }, vm: { logs } }));
    const flags = "--silent --noproxy * --http2-prior-knowledge --dump-header - --output /dev/null --data-binary @-";
    const args = [...flags.split(" "), "--header", "Content-Type: application/grpc", `http://${address}${path}`];
    const printed = await new Promise((resolve) => {
      execFile("curl", args, (error, stdout) => resolve(error ?? stdout)).stdin?.end(Buffer.alloc(5));
    });
    expect(printed).toMatch(/^HTTP\/2 200[^]*^grpc-status: 0/m);
  },
);

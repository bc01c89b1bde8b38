/**
 * Runs the commands that its parent sends, one after the other, and answers with their outcomes. A process for each
 * command would take more processor time than the cluster.
 *
 *     node command-server.mjs PROGRAM
 */

const [program] = process.argv.slice(2);
const { runProgram } = await import(`${program}/dist/cli/program/program.js`);

let written = { stdout: "", stderr: "" };
for (const name of ["stdout", "stderr"]) {
  process[name].write = (data, ...rest) => {
    written[name] += Buffer.from(data).toString();
    if (typeof rest.at(-1) === "function") queueMicrotask(rest.at(-1));
    return true;
  };
}

process.on("disconnect", () => process.exit());
process.on("message", async (args) => {
  written = { stdout: "", stderr: "" };
  const status = await runProgram(args, program);
  process.send({ status, ...written });
});
process.send("ready");

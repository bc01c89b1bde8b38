// Makes the QEMU of this machine behave like another build, for `other-qemus.test.ts`. That has no QMP capability
// `oob`, locks no file unless it is asked to, and deprecates the machine type pc-q35-7.2.
//
//     arguments ARGUMENT...   prints the arguments for the real QEMU, each with a null byte
//     output                  filters the output of a monitor on stdin
//     relay SOCKET REFUSED    relays SOCKET to SOCKET.real, and refuses the command whose name is in the file REFUSED

const { existsSync, readFileSync } = require("node:fs");
const { connect, createServer } = require("node:net");
const { createInterface } = require("node:readline");

const [job, ...words] = process.argv.slice(2);
const ignore = () => undefined;
const eachLine = (input, work) => createInterface(input.on("error", ignore)).on("error", ignore).on("line", work);

const unlocked = (_, value) => (value?.driver === "file" ? { locking: "off", ...value } : value);

function changedOutput(line) {
  const change = (key, value) => {
    if (key === "QMP") return { ...value, capabilities: [] };
    return value?.name === "pc-q35-7.2" ? { ...value, deprecated: true } : value;
  };
  return `${JSON.stringify(JSON.parse(line, change))}\n`;
}

function refusalOf({ execute, arguments: args }, refusedFile) {
  if (args?.enable?.includes("oob")) return "Capability oob not available";
  if (execute === undefined) return "QMP input member 'exec-oob' is unexpected";
  return existsSync(refusedFile) && readFileSync(refusedFile, "utf8") === execute ? "not in this build" : null;
}

function relay(client, path, refusedFile) {
  const qemu = connect(`${path}.real`).on("close", () => client.destroy());
  client.on("close", () => qemu.destroy());
  eachLine(qemu, (line) => client.write(changedOutput(line)));
  eachLine(client, (line) => {
    const command = JSON.parse(line, unlocked);
    const desc = refusalOf(command, refusedFile);
    if (desc === null) qemu.write(`${JSON.stringify(command)}\n`);
    else client.write(`${JSON.stringify({ id: command.id, error: { class: "GenericError", desc } })}\n`);
  });
}

const changedArgument = (word) =>
  word.startsWith("{") ? JSON.stringify(JSON.parse(word, unlocked)) : word.replace("qmp.sock", "qmp.sock.real");

if (job === "arguments") process.stdout.write(words.map((word) => `${changedArgument(word)}\0`).join(""));
else if (job === "output") eachLine(process.stdin, (line) => process.stdout.write(changedOutput(line)));
else createServer((client) => relay(client, ...words)).listen(words[0]);

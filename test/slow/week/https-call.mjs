/** Makes the call of the HTTP API that its argument describes, and prints the status and the text of the answer. */

import { once } from "node:events";
import { request } from "node:https";
import { text } from "node:stream/consumers";

const { url, authority, token, body } = JSON.parse(process.argv[2]);
const headers = { authorization: `Bearer ${token}` };
const sent = request(url, { method: body === undefined ? "GET" : "POST", ca: authority, headers, agent: false });
const [response] = await once(sent.end(JSON.stringify(body)), "response");
process.stdout.write(JSON.stringify({ status: response.statusCode, text: await text(response) }));

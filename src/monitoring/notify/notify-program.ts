/** The process that delivers one message, so that the daemon neither loads mail libraries nor waits for servers. */

import { json } from "node:stream/consumers";
import { type Delivery, deliver } from "./delivery.ts";

const outcome = await deliver((await json(process.stdin)) as Delivery);
process.stdout.write(JSON.stringify(outcome), () => process.exit(0));

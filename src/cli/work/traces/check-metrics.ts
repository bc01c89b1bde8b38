/** The metrics of `verify --follow`. */

import { type CheckState, reportCheck } from "../../../monitoring/metrics/check-report.ts";
import { contentType, Registry } from "../../../monitoring/metrics/registry.ts";
import { type PageServer, servePages } from "../../../transport/serving/pages.ts";

/** Serves the state of a check of traces as metrics. */
export class CheckMetrics {
  state: CheckState = { state: "starting", lines: 0, behindMs: 0 };
  #server: PageServer | undefined;

  async open(address: string): Promise<void> {
    const registry = new Registry();
    registry.addSource((report) => reportCheck(this.state, report));
    const answer = () => ({ status: 200, type: contentType, text: registry.text() }) as const;
    this.#server = await servePages(address, [{ path: "/metrics", may: ["viewer"], answer }], () => {});
  }

  close(): void {
    this.#server?.close();
  }
}

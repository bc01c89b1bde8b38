/** The script of the HTML report about a finding in a trace. */

import type { FindingData } from "../report-data.ts";
import { connectControls, isForInput, summary, zoomAtCentre, zoomInFactor, zoomOutFactor } from "./controls.ts";
import { embeddedData } from "./elements.ts";
import { showFinding } from "./finding-details.ts";
import { FindingDiagram } from "./finding-diagram.ts";

function summaryText({ lines, left, more }: FindingData): string {
  const before = left > 0 ? `, ${left} before them` : "";
  const after = more ? ", more behind them" : "";
  return `${lines.length} lines shown${before}${after}; arrow keys move, ctrl and wheel zoom`;
}

const data = embeddedData() as FindingData;
const diagram = new FindingDiagram(data);

connectControls(diagram);
window.addEventListener("resize", () => {
  diagram.layOut();
  diagram.draw();
});
window.addEventListener("keydown", (event) => {
  if (isForInput(event)) return;
  if (event.key === "+") zoomAtCentre(diagram, zoomInFactor);
  if (event.key === "-") zoomAtCentre(diagram, zoomOutFactor);
});

summary.textContent = summaryText(data);
diagram.layOut();
if (data.failing >= 0) {
  diagram.selectFailure();
} else {
  showFinding(data);
  diagram.scrollToEnd();
}

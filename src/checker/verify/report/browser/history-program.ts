/** The script of the HTML report about a history of operations. */

import type { HistoryData, ShownObject } from "../report-data.ts";
import { connectControls, failureButton } from "./controls.ts";
import { append, elementById, embeddedData } from "./elements.ts";
import { HistoryDiagram } from "./history-diagram.ts";

function objectTitle({ key, kind }: ShownObject): string {
  const name = key || "the object";
  return kind === "linearizable" ? name : `${name}: ${kind}`;
}

const { path, objects } = embeddedData() as HistoryData;
const objectList = elementById("objects", HTMLSelectElement);
for (const [index, object] of objects.entries()) append(objectList, "option", { value: index }, objectTitle(object));
objectList.hidden = objects.length < 2;

const [worst] = objects;
if (worst === undefined) {
  // The check was stopped before it had a result for any object.
  failureButton.hidden = true;
} else {
  const diagram = new HistoryDiagram(path, worst);
  connectControls(diagram);
  window.addEventListener("resize", () => diagram.draw());
  objectList.addEventListener("change", () => diagram.changeObject(objects[objectList.selectedIndex] ?? worst));
}

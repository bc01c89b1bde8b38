/** Lists the parts of a description that its importer has neither read nor listed. So none is dropped in silence. */

import { type Omissions, reasons } from "./foreign-vm.ts";
import type { XmlElement } from "./xml-file.ts";

export interface LeftoverRules {
  /** Elements and attributes that are no settings, such as explanations and the ids that connect elements. */
  readonly notSettings: ReadonlySet<string>;
  /** Whether an unread child of this element gets a row of its own. The others are named together in one. */
  readonly isMajor?: (parent: XmlElement) => boolean;
}

export function listLeftovers(element: XmlElement, omissions: Omissions, rules: LeftoverRules): void {
  const { notSettings, isMajor } = rules;
  const names = element.unreadAttributes.filter((name) => !notSettings.has(name));
  // VMware writes its own settings as `<Config key="…" value="…"/>`.
  const key = names.includes("value") ? element.attribute("key") : "";
  for (const name of key === "" ? names : [key]) omissions.addMinor(key || `${element.name} ${name}`);
  for (const child of element.children) {
    if (child.isListed || notSettings.has(child.name)) continue;
    if (child.isRead) listLeftovers(child, omissions, rules);
    else if (isMajor?.(element) === true) omissions.add(child.line, child.tag, reasons.noCounterpart);
    else omissions.addMinor(child.attribute("key") || child.name);
  }
}

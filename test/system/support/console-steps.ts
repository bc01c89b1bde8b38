/** Steps of a user that the tests of the pages about backups and the cluster share. All use the keyboard. */

import type { Tab } from "./browser.ts";

/** Returns the selector of the row of a table whose first cell has this name. */
export const rowOf = (table: string, name: string): string =>
  `table[aria-label="${table}"] tr:has(td:first-child :text-is("${name}"))`;

/** Toggles a checkbox of the open dialog, or chooses a radio button. */
export async function tick(tab: Tab, name: string | RegExp, role: "checkbox" | "radio" = "checkbox"): Promise<void> {
  const dialog = tab.page.locator("dialog");
  const wanted = dialog.getByRole(role, { name, exact: true });
  // Tab reaches only the chosen one of a group of radio buttons.
  const group = role === "radio" ? await wanted.getAttribute("name") : null;
  await tab.reach(group === null ? wanted : dialog.locator(`input[name="${group}"]:checked`));
  if (role === "checkbox") return tab.page.keyboard.press("Space");
  for (let presses = 0; presses < 9 && !(await wanted.isChecked()); presses++)
    await tab.page.keyboard.press("ArrowDown");
}

export async function submit(tab: Tab, button: string): Promise<void> {
  await tab.press(button);
  await tab.closed();
}

export const commandIn = (tab: Tab): Promise<string> => tab.page.locator("dialog .command").innerText();

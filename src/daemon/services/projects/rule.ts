/** The form of the rules that limit a call for a user of projects. */

import type { projectAccess } from "../../../transport/messages.generated.ts";
import type { CallContext, ServiceHandlers } from "../../../transport/service.ts";
import type { ServiceParts } from "../service-parts.ts";
import type { ProjectScope } from "./project-scope.ts";

export interface RuleParts<Request, Answer> {
  readonly parts: ServiceParts;
  readonly scope: ProjectScope;
  readonly context: CallContext;
  /** Calls the handler. */
  readonly pass: (request: Request) => Answer;
}

type Rule<Handler> = Handler extends (request: infer Request, context: CallContext) => infer Answer
  ? (request: Request, call: RuleParts<Request, Answer>) => Answer
  : never;

type Declared<Service extends keyof ServiceHandlers, Access> = {
  [Name in keyof (typeof projectAccess)[Service]]: (typeof projectAccess)[Service][Name] extends Access ? Name : never;
}[keyof (typeof projectAccess)[Service]] &
  keyof ServiceHandlers[Service];

/** A method that the proto declares as `checked` must have a rule. One that names a VM may have one in addition. */
export type Rules<Service extends keyof ServiceHandlers> = {
  readonly [Name in Declared<Service, "checked">]: Rule<ServiceHandlers[Service][Name]>;
} & { readonly [Name in Declared<Service, `vm ${string}`>]?: Rule<ServiceHandlers[Service][Name]> };

/** The rule for a handler that applies `ProjectScope` itself, because it must filter before it counts or pages. */
export const byHandler = <Request, Answer>(request: Request, { pass }: RuleParts<Request, Answer>): Answer =>
  pass(request);

/** Keeps only these fields, so that fields added later are hidden by default. `hidden` names the removed ones. */
export function only<Message extends { readonly hidden?: readonly string[] | undefined }>(
  message: Message,
  fields: readonly (keyof Message)[],
): Message {
  const hidden = Object.keys(message).filter((field) => field !== "hidden" && !fields.includes(field as keyof Message));
  return Object.fromEntries([...fields.map((field) => [field, message[field]]), ["hidden", hidden]]) as Message;
}

interface Page<Item> {
  readonly items: readonly Item[];
  /** Where the next page begins; undefined for the last page. */
  readonly next: string | undefined;
}

/**
 * Returns the first page with a visible item, or the last page. A client continues after the last item that it has
 * got, so it could not get past a page without one.
 */
export async function firstVisiblePage<Item>(
  first: Page<Item>,
  pageAfter: (after: string) => Promise<Page<Item>>,
  isVisible: (item: Item) => boolean,
): Promise<{ readonly items: readonly Item[]; readonly truncated: boolean }> {
  for (let page = first; ; page = await pageAfter(page.next)) {
    const items = page.items.filter(isVisible);
    if (items.length > 0 || page.next === undefined) return { items, truncated: page.next !== undefined };
  }
}

/** A button with a menu of changes. The keys are those of the menu button in the ARIA Authoring Practices. */

import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { useShell } from "./action.ts";

export interface MenuItem {
  readonly label: string;
  /** It can lose data. */
  readonly isDangerous?: boolean;
  readonly onChoose: () => void;
}

/** Returns the item to which a key leads, if there is one. A letter leads to the next item that begins with it. */
function itemAfter(key: string, items: readonly MenuItem[], present: MenuItem | undefined): MenuItem | undefined {
  const at = present === undefined ? 0 : items.indexOf(present);
  const following = [...items.slice(at + 1), ...items.slice(0, at + 1)];
  if (key === "ArrowDown") return following[0];
  if (key === "ArrowUp") return items.at(at - 1);
  if (key === "Home") return items[0];
  if (key === "End") return items.at(-1);
  return key.length === 1 ? following.find(({ label }) => label[0]?.toLowerCase() === key.toLowerCase()) : undefined;
}

/** A line separates the groups. */
export function Menu({ label, groups }: { label: string; groups: readonly (readonly MenuItem[])[] }) {
  const refusal = useShell().frame.refusals.change;
  // The label of the item with the focus, because items come and go while the menu is open. Null: it is closed.
  const [focused, setFocused] = useState<string | null>(null);
  const button = useRef<HTMLButtonElement>(null);
  const list = useRef<HTMLDivElement>(null);
  const items = groups.flat();
  const isOpen = focused !== null;
  const present = items.find((item) => item.label === focused) ?? items[0];
  useLayoutEffect(() => {
    list.current?.querySelector<HTMLElement>("[tabindex='0']")?.focus();
  }, [isOpen, present?.label]);
  // Focus the button first, so that a dialog opened from the menu returns the focus to it.
  const close = (): void => {
    button.current?.focus();
    setFocused(null);
  };
  const choose = (item: MenuItem): void => {
    if (refusal !== "") return;
    close();
    item.onChoose();
  };
  const onButtonKey = (event: KeyboardEvent): void => {
    if (event.key !== "ArrowDown" && event.key !== "ArrowUp") return;
    event.preventDefault();
    setFocused(items.at(event.key === "ArrowUp" ? -1 : 0)?.label ?? "");
  };
  const onListKey = (event: KeyboardEvent): void => {
    const { key } = event;
    if (event.ctrlKey || event.metaKey || event.altKey || key === "Enter" || key === " ") return;
    if (key === "Tab") return close();
    // The shortcuts of the page do not apply here.
    event.preventDefault();
    if (key === "Escape") close();
    else setFocused(itemAfter(key, items, present)?.label ?? focused);
  };
  return (
    <div class="menu">
      <button
        ref={button}
        aria-haspopup="menu"
        aria-expanded={isOpen}
        onClick={() => setFocused(isOpen ? null : "")}
        onKeyDown={onButtonKey}
      >
        {label}
      </button>
      {/* It also gets the clicks above the frame of the console, which the page would not notice. */}
      {isOpen && <div class="outside" onClick={close} />}
      {isOpen && (
        <div ref={list} role="menu" aria-label={label} tabIndex={-1} onKeyDown={onListKey}>
          {refusal && <p class="quiet">{refusal}</p>}
          {groups
            .filter((group) => group.length > 0)
            .map((group) => (
              <div role="group" key={groups.indexOf(group)}>
                {group.map((item) => (
                  <button
                    key={item.label}
                    role="menuitem"
                    class={item.isDangerous ? "dangerous" : ""}
                    tabIndex={item === present ? 0 : -1}
                    aria-disabled={refusal !== ""}
                    onPointerMove={() => setFocused(item.label)}
                    onClick={() => choose(item)}
                  >
                    {item.label}
                  </button>
                ))}
              </div>
            ))}
        </div>
      )}
    </div>
  );
}

/** Formats effects as short lines, so that scenarios are easy to read. */

import type { DutyEffect } from "../../../../src/core/worker/duties/duty-event.ts";
import type { LeaseEffect } from "../../../../src/core/worker/lease/worker-lease.ts";

export function effectText(effect: LeaseEffect | DutyEffect): string {
  switch (effect.kind) {
    case "trace": {
      const { event, ...fields } = effect.step;
      return `trace ${event} ${JSON.stringify(fields)}`;
    }
    case "log":
      return `${effect.level} ${effect.message} ${JSON.stringify(effect.fields)}`;
    case "read":
      return `read, for epoch ${effect.question.epoch}`;
    case "change-terms":
    case "acquire":
      return `submit ${JSON.stringify(effect.command)}`;
    case "renew":
      return `renew epoch ${effect.question.epoch}`;
    case "set-deadline":
      return `deadline ${effect.untilMs}`;
    case "submit":
      return `submit ${JSON.stringify(effect.submission.command)}`;
    case "confirm-leadership":
      return `confirm term ${effect.renewal.term}`;
    case "answer":
      return `answer ${effect.request}: ${JSON.stringify(effect.answer)}`;
    case "end-vms":
    case "end-frozen":
    case "check-vms":
      return effect.kind;
  }
}

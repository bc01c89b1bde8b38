/** The part of `oidc-provider` that the tests use. The package has no types. */
declare module "oidc-provider" {
  import type { IncomingMessage, RequestListener, ServerResponse } from "node:http";

  interface Configuration extends Record<string, unknown> {
    findAccount(context: unknown, subject: string): object;
  }

  export class Provider {
    readonly Grant: new (of: object) => { addOIDCScope(scope: string): void; save(): Promise<string> };
    constructor(issuer: string, configuration: Configuration);
    callback(): RequestListener;
    interactionDetails(
      request: IncomingMessage,
      response: ServerResponse,
    ): Promise<{ params: Record<string, unknown> }>;
    interactionFinished(request: IncomingMessage, response: ServerResponse, result: object): Promise<void>;
  }
}

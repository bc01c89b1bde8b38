/** Answers the calls of OpenTofu and Terraform (`plugin.proto`). An error becomes a diagnostic, which they show. */

import { present } from "../../base/assert.ts";
import { UserError } from "../../base/errors.ts";
import { withOwnAdvice } from "../../client/session/own-advice.ts";
import { inputErrorOf } from "../../client/settings/usage-error.ts";
import { type Attribute, AttributeError, flagsIn, withAttributeNames } from "./attributes.ts";
import { type ClusterLink, linkFor, providerAttributes } from "./cluster-link.ts";
import { dataSources } from "./data-sources.ts";
import { Operation } from "./operation.ts";
import { type Described, planOf, type Resource, settled } from "./resource.ts";
import { reviewRemoval, reviewReplacement } from "./removal-review.ts";
import { resources } from "./resources.ts";
import { isKnown, pack, type Packed, unpack, type Values } from "./values.ts";

const otherwise = "Change the configuration, and apply again.";

/** The fields of all requests. Each has only some of them. */
export interface Request {
  readonly type: string;
  readonly id: string;
  readonly config: Packed | null;
  readonly state: Packed | null;
  readonly prior: Packed | null;
  readonly next: Packed | null;
  readonly stored: { readonly json: Buffer } | null;
}

const severities = { error: 1, warning: 2 };
const pathOf = (attribute: string) => ({ steps: [{ attribute }] });

const resourceOf = (type: string): Resource => present(resources[type], "clients ask only for types of the schema");

/** Its public methods have the names of the calls. */
export class Provider {
  #link: ClusterLink = () => {
    throw new UserError("FAILED", "the provider was not configured");
  };
  #stop = (): void => {};
  readonly #stopped = new Promise<void>((resolve) => (this.#stop = resolve));

  getProviderSchema(): object {
    const all = (kinds: Readonly<Record<string, Described>>): object =>
      Object.fromEntries(Object.entries(kinds).map(([type, kind]) => [type, schemaOf(kind, kinds === resources)]));
    return {
      provider: schemaOf({ description: "A blixard cluster.", attributes: providerAttributes }, false),
      resources: all(resources),
      dataSources: all(dataSources),
      capabilities: { plansDeletions: true },
    };
  }

  validateProviderConfig(): object {
    return {};
  }

  validateResourceConfig({ type, config }: Request): Promise<object> {
    const resource = resourceOf(type);
    return this.#answer(resource.attributes, async () => {
      const values = unpack(config) ?? {};
      await flagsIn(resource.attributes, values);
      if (isKnown(values)) await resource.validate?.(values);
      return {};
    });
  }

  validateDataResourceConfig({ type, config }: Request): Promise<object> {
    const { attributes = [] } = dataSources[type] ?? {};
    return this.#answer(attributes, () => flagsIn(attributes, unpack(config) ?? {}).then(() => ({})));
  }

  /** A state of another version may lack attributes, or have more. */
  upgradeResourceState({ type, stored }: Request): object {
    return { state: pack(resourceOf(type).attributes, JSON.parse(String(stored?.json ?? "null")) as Values | null) };
  }

  configureProvider({ config }: Request): Promise<object> {
    return this.#answer([], async () => {
      this.#link = await linkFor(unpack(config) ?? {});
      return {};
    });
  }

  readResource({ type, state }: Request): Promise<object> {
    const resource = resourceOf(type);
    return this.#answer(resource.attributes, async (operation) => {
      const known = unpack(state);
      return { state: pack(resource.attributes, known && (await resource.read(operation, known))) };
    });
  }

  planResourceChange(request: Request): Promise<object> {
    const resource = resourceOf(request.type);
    const { attributes } = resource;
    return this.#answer(attributes, async (operation) => {
      const prior = unpack(request.prior);
      const config = unpack(request.next) && unpack(request.config);
      if (config === null) {
        if (prior !== null) await reviewRemoval(operation, resource, prior);
        return { state: pack(attributes, null) };
      }
      const plan = await planOf(attributes, prior, config);
      const needsReview = plan.changed.length > 0 || resource.hasFiles === true;
      const reviewed = (needsReview && (await resource.review?.(operation, plan))) || plan;
      await reviewReplacement(operation, resource, reviewed);
      return { state: pack(attributes, reviewed.planned), replacing: reviewed.replacing.map(pathOf) };
    });
  }

  /** After an error, the prior state stays, and the next refresh finds what has changed. */
  applyResourceChange(request: Request): Promise<object> {
    const resource = resourceOf(request.type);
    const { attributes } = resource;
    const prior = unpack(request.prior);
    const planned = unpack(request.next);
    const config = unpack(request.config) ?? {};
    const apply = async (operation: Operation): Promise<Values | null> => {
      if (planned === null) return resource.remove(operation, prior ?? {}).then(() => null);
      if (prior === null) return settled(planned, await resource.create(operation, planned));
      // A value that was unknown in the plan may turn out to be the same, or only its spelling changes.
      const { changed } = await planOf(attributes, prior, planned);
      const isUpdate = changed.length > 0 || !isKnown(planned);
      return settled(planned, (isUpdate && (await resource.update?.(operation, planned, prior, config))) || prior);
    };
    return this.#answer(
      attributes,
      async (operation) => ({ state: pack(attributes, await apply(operation)) }),
      ({ partialState }) => ({
        state: pack(attributes, prior ?? (partialState && settled(planned ?? {}, partialState))),
      }),
    );
  }

  importResourceState({ type, id }: Request): Promise<object> {
    const { attributes } = resourceOf(type);
    return this.#answer(attributes, async () => {
      const values = { [attributes[0]?.name ?? ""]: id };
      await flagsIn(attributes, values);
      return { resources: [{ type, state: pack(attributes, values) }] };
    });
  }

  readDataSource({ type, config }: Request): Promise<object> {
    const source = present(dataSources[type], "clients ask only for types of the schema");
    return this.#answer(source.attributes, async (operation) => ({
      state: pack(source.attributes, await source.read(operation, unpack(config) ?? {})),
    }));
  }

  stopProvider(): object {
    this.#stop();
    return {};
  }

  async #answer(
    attributes: readonly Attribute[],
    work: (operation: Operation) => Promise<object>,
    afterError: (operation: Operation) => object = () => ({}),
  ): Promise<object> {
    const operation = new Operation(this.#link, this.#stopped);
    const errors: object[] = [];
    const inWords = ({ summary, detail }: Operation["warnings"][number]) => ({
      summary: withAttributeNames(summary, attributes),
      detail: withAttributeNames(detail, attributes),
    });
    const answer = await work(operation).catch((thrown: unknown) => {
      const { message, place, code } = providerErrorOf(thrown, attributes);
      if (!(thrown instanceof UserError)) process.stderr.write(`${(thrown as Error).stack}\n`);
      errors.push({
        ...inWords({ summary: message, detail: `${place.next ?? ""} (code ${code})`.trim() }),
        severity: severities.error,
        attribute: thrown instanceof AttributeError ? pathOf(thrown.attribute) : null,
      });
      return afterError(operation);
    });
    operation.close();
    const warnings = operation.warnings.map((warning) => ({ ...inWords(warning), severity: severities.warning }));
    return { ...answer, diagnostics: [...errors, ...warnings] };
  }
}

/** An optional attribute of a resource counts as computed, too, so that a plan may keep a value that means the same. */
function schemaOf({ description, attributes }: Described, isResource: boolean): object {
  const described = attributes.map(({ name, type, use, isSecret, ...attribute }) => ({
    name,
    type: Buffer.from(JSON.stringify(type)),
    sensitive: isSecret,
    description: withAttributeNames(attribute.description, attributes),
    required: use === "required",
    optional: use === "optional",
    computed: use === "computed" || (isResource && use === "optional"),
  }));
  return { block: { description, attributes: described } };
}

/** Errors as the users of OpenTofu read them: they name attributes, not flags. */
export function providerErrorOf(thrown: unknown, attributes: readonly Attribute[]): UserError {
  const error = inputErrorOf(thrown, otherwise);
  if (error === null) {
    const message = `this is a bug of blixard: ${thrown instanceof Error ? thrown.message : String(thrown)}`;
    return new UserError("FAILED", message, { next: "Report it with the stack on stderr." });
  }
  const nameOf = (name: string): string | undefined => {
    if (name === "addr" || name === "context") return `\`${name}\` of the provider`;
    const attribute = attributes.find(({ flag }) => flag?.name === name);
    return attribute && `\`${attribute.name}\``;
  };
  return withOwnAdvice(error, { nameOf, phrases: {}, advice: { TIMEOUT: "Apply again to continue." }, otherwise });
}

// ApiClientTests compiles this file with the types that it has generated. It is never run.
import type { components, paths } from "./api.d.ts";

type Schemas = components["schemas"];
type Json<T> = { content: { "application/json": T } };

/** Fails to compile unless the first type is assignable to the second. */
type Assignable<T extends To, To> = T;

/**
 * The paths at which the type of GET's response is not assignable to PUT's body. Only the types of shared fields are
 * compared: a field that only the response has passes here, although the node may refuse it.
 */
type NotWritable = {
  [Path in keyof paths]: paths[Path] extends {
    get: { responses: { 200: Json<infer Read> } };
    put: { requestBody?: Json<infer Written> };
  } ? ([Read] extends [Written] ? never : Path) : never;
}[keyof paths];

/** The schemas with a property that has no type, or that can only be empty. */
type Untyped = {
  [Name in keyof Schemas]: Schemas[Name] extends object ? {
    [Key in keyof Schemas[Name]]-?: unknown extends Schemas[Name][Key] ? Name
      : NonNullable<Schemas[Name][Key]> extends Record<string, never> ? Name : never;
  }[keyof Schemas[Name]] : never;
}[keyof Schemas];

export type Checks = [
  Assignable<NotWritable, never>,
  Assignable<Untyped, never>,

  // Responses have exact types.
  Assignable<Schemas["TenantView"]["domains"], number>,
  Assignable<Schemas["TenantView"]["searchIndex"], boolean>,
  Assignable<Schemas["TenantView"]["plan"], string | undefined>,
  Assignable<Schemas["TenantView"]["dmarc"], "none" | "junk" | "refuse">,
  Assignable<Schemas["OldMailView"]["problem"], string | null>,

  // A request may omit each field that has a default.
  Assignable<{}, Schemas["TenantDefinition"]>,
  Assignable<{ enabled: true }, Schemas["QuarantineSettings"]>,

  // @ts-expect-error A misspelled code is noticed.
  Assignable<"limit_reached", Schemas["ProblemDetails"]["code"]>,
];

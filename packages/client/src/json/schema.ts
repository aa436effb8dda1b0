/**
 * A validator that implements [Standard Schema](https://standardschema.dev) version 1, such as a schema of Zod, Valibot
 * or ArkType. It may be asynchronous.
 */
export interface StandardSchema<Input = unknown, Output = Input> {
  /** The part of the standard that the client uses. */
  readonly '~standard': {
    /** The version of the standard. */
    readonly version: 1;
    /** Returns the value, or the reasons why it is invalid. */
    readonly validate: (value: unknown) => SchemaResult<Output> | Promise<SchemaResult<Output>>;
    /** For type inference only. */
    readonly types?: { readonly input: Input; readonly output: Output } | undefined;
  };
}

/** The result of a {@link StandardSchema}. */
export type SchemaResult<Output> =
  | { readonly value: Output; readonly issues?: undefined }
  | {
      readonly issues: readonly {
        readonly message: string;
        readonly path?: readonly (PropertyKey | { readonly key: PropertyKey })[] | undefined;
      }[];
    };

/**
 * The causes of the configs that a cluster can create by itself.
 *
 * A config stores its cause as text, and the history is never deleted. These templates are therefore the encoding of a
 * cause in every format: the controller writes it with `encodeCause`, and programs read it with `decodeCause`. Changing
 * a template would make replicas diverge and hide earlier actions. A new wording needs a new format and a new template.
 */
const templates = {
  selfRepair: 'self-repair: replace {from} by {to} in {group}: store {from} was down for {duration}',
  proofRepair: 'self-repair: replace {from} by {to} in {group}: there is a proof against the store',
  rebalance: 'rebalance',
  replace: 'replace {from} by {to} in {group}',
  newIncarnation: 'new incarnation of store {store}',
  newReplicaStopped: 'the new replica of {group} on {store} stopped: it is taken back',
  autoCompaction: 'compact the state file of store {store}: {freeMiB} of its {fileMiB} MiB were free',
} as const;

type Kind = keyof typeof templates;
type Placeholders<T> = T extends `${string}{${infer Name}}${infer Rest}` ? Name | Placeholders<Rest> : never;

export type ConfigCause = {
  [K in Kind]: { readonly kind: K } & { readonly [Name in Placeholders<(typeof templates)[K]>]: string };
}[Kind];

const PLACEHOLDER = /\{(\w+)\}/g;

export function encodeCause(cause: ConfigCause): string {
  const values: Readonly<Record<string, string>> = cause;
  return templates[cause.kind].replace(PLACEHOLDER, (_, name: string) => String(values[name]));
}

/** Returns undefined for any other cause. */
export function decodeCause(text: string): ConfigCause | undefined {
  for (const [kind, template] of Object.entries(templates)) {
    // Apart from the placeholders, the templates contain no special characters of regular expressions.
    const values = new RegExp(`^${template.replace(PLACEHOLDER, '(.+?)')}$`).exec(text);
    if (values === null) continue;
    const fields = [...template.matchAll(PLACEHOLDER)].map(([, name], at) => [name, values[at + 1]]);
    return { kind, ...Object.fromEntries(fields) };
  }
  return undefined;
}

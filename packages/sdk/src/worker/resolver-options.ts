const PLUG_N_PLAY = /--[\w-]+[ =](?:"[^"]*\.pnp\.[\w.]+"|[^\s"]*\.pnp\.[\w.]+)/g;

/** The part of NODE_OPTIONS that a child or thread needs even with an empty environment: under Yarn, it finds no package otherwise. */
export function resolverOptions(): { readonly NODE_OPTIONS?: string } {
  const options = process.env["NODE_OPTIONS"]?.match(PLUG_N_PLAY);
  return options ? { NODE_OPTIONS: options.join(" ") } : {};
}

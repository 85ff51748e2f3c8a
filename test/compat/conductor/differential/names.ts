/** Names for the ids of one play, which are the same on every server. */

const UUID = /[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}/g;

export class Names {
  readonly #byId: Map<string, string>;
  readonly #byName: Map<string, string>;

  /** @param earlier is copied and stays as it is */
  constructor(earlier?: Names) {
    this.#byId = new Map(earlier === undefined ? [] : earlier.#byId);
    this.#byName = new Map(earlier === undefined ? [] : earlier.#byName);
  }

  /** The name that `id` has. A new id gets `wanted`, or `wanted~2` and so on if that is taken. */
  give(id: string, wanted: string): string {
    const known = this.#byId.get(id);
    if (known !== undefined) return known;
    let name = wanted;
    for (let count = 2; this.#byName.has(name); count++) name = `${wanted}~${count}`;
    this.#byId.set(id, name);
    this.#byName.set(name, id);
    return name;
  }

  idOf(name: string): string {
    return this.#byName.get(name) ?? "unknown";
  }

  get all(): readonly string[] {
    return [...this.#byName.keys()];
  }

  /** Replaces every id in `text` by `<name>`. The longest go first: a task's id can contain that of its workflow. */
  replaceIn(text: string): string {
    const ids = [...this.#byId.keys()].sort((one, other) => other.length - one.length);
    const pattern = new RegExp(ids.map((id) => id.replace(/\W/g, "\\$&")).join("|") || "$^", "g");
    return text.replace(pattern, (id) => `<${this.#byId.get(id)}>`).replace(UUID, "<unknown id>");
  }
}

// A map from the tags of calls, which are consecutive numbers, to values that mostly live briefly.
//
// The usual containers are slow for that. An object needs V8's runtime for each new or deleted key,
// and a Map's outdated tables keep deleted entries alive, which slows down garbage collection. So
// an entry goes into a slot of a small array, and only into an object if that slot is taken.
import type { Tag } from './native';

const SLOT_COUNT = 256;

export class TagTable<T> {
  readonly #slots = new Array<{ tag: Tag; value: T } | undefined>(SLOT_COUNT).fill(undefined);
  readonly #overflow: Record<Tag, T> = {};

  /** The table must not have this tag yet. */
  add(tag: Tag, value: T): void {
    const index = tag % SLOT_COUNT;
    if (this.#slots[index]) {
      this.#overflow[tag] = value;
    } else {
      this.#slots[index] = { tag, value };
    }
  }

  get(tag: Tag): T | undefined {
    const slot = this.#slots[tag % SLOT_COUNT];
    return slot?.tag === tag ? slot.value : this.#overflow[tag];
  }

  delete(tag: Tag): void {
    const index = tag % SLOT_COUNT;
    if (this.#slots[index]?.tag === tag) {
      this.#slots[index] = undefined;
    } else {
      delete this.#overflow[tag];
    }
  }

  /** Returns the values in the order of their tags. */
  values(): T[] {
    const all = { ...this.#overflow };
    for (const slot of this.#slots) {
      if (slot) all[slot.tag] = slot.value;
    }
    return Object.values(all);
  }
}

/** List filters: a search field, and chips with their match counts. Both are stored in the URL. */
import type { ComponentChildren } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import { go, hrefOf, route } from '../state/route.ts';
import { Icon, type Glyph } from './icon.tsx';
import { count } from './wording.ts';

/** Debounce delay for typing. */
const REST_MS = 200;

interface SearchProps {
  readonly placeholder: string;
  readonly of?: string;
  /** The accessible label. */
  readonly name?: string;
  readonly glyph?: Glyph;
}

/** Stores its input under the name `of` in the route's filter. */
export function Search({ placeholder, of = 'text', name = 'Find', glyph = 'find' }: SearchProps) {
  const given = route.value.filter[of] ?? '';
  const [text, setText] = useState(given);
  const told = useRef(given);
  useEffect(() => {
    // The filter changed through navigation, not typing.
    if (given !== told.current) setText(given);
    told.current = given;
  }, [given]);
  useEffect(() => {
    const timer = setTimeout(() => {
      const wanted = text.trim();
      if (wanted === told.current) return;
      told.current = wanted;
      go({ id: null, filter: { ...route.value.filter, [of]: wanted } }, false);
    }, REST_MS);
    return () => clearTimeout(timer);
  }, [text]);
  return (
    <label class="field find">
      <Icon of={glyph} />
      <span class="sr">{name}</span>
      <input
        type="search"
        placeholder={placeholder}
        value={text}
        onInput={({ currentTarget }) => setText(currentTarget.value)}
      />
    </label>
  );
}

/** A search field and further filters. On a phone, `isFolding` folds those that are not set. */
export function FilterBar({
  placeholder,
  isFolding = true,
  children,
}: {
  readonly placeholder: string;
  readonly isFolding?: boolean;
  readonly children: ComponentChildren;
}) {
  const [isOpen, setOpen] = useState(false);
  return (
    <div class={`filters ${isFolding ? 'folding' : ''} ${isOpen ? 'open' : ''}`} role="search">
      <Search of="search" placeholder={placeholder} />
      <button class="button unfold" aria-expanded={isOpen} onClick={() => setOpen(!isOpen)}>
        Filters
      </button>
      {children}
    </div>
  );
}

export interface Choice {
  /** The filter value. Empty means all. */
  readonly value: string;
  readonly name: string;
  /** The match count, or null if unknown. */
  readonly number?: number | null;
}

/** Selects one of several values for a filter field. */
export function Chips({
  name,
  field,
  choices,
}: {
  /** The accessible label, such as `State`. */
  readonly name: string;
  readonly field: string;
  readonly choices: readonly Choice[];
}) {
  const { view, filter } = route.value;
  const row = useRef<HTMLElement>(null);
  // In a narrow list, the chosen chip may be beyond the edge.
  useEffect(() => {
    const [box, chip] = [row.current, row.current?.querySelector('[aria-current]')];
    if (box && chip)
      box.scrollLeft +=
        chip.getBoundingClientRect().right - box.getBoundingClientRect().right + box.clientWidth / 4;
  }, [filter[field]]);
  return (
    <nav ref={row} class="chips" aria-label={name}>
      {choices.map(({ value, name: text, number = null }) => (
        <a
          key={value}
          href={hrefOf({ view, filter: { ...filter, [field]: value } })}
          aria-current={value === (filter[field] ?? '') ? 'true' : undefined}
        >
          {text} {number !== null && <small>{count(number)}</small>}
        </a>
      ))}
    </nav>
  );
}

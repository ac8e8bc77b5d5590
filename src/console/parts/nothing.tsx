/** An empty state. It shows "Loading…" until the data is known to be empty. */
import type { ComponentChildren } from 'preact';

interface Props {
  /** Whether the data has loaded. */
  readonly isKnown: boolean;
  /** The load error, or null. */
  readonly problem?: string | null;
  readonly class?: string;
  /** The message for empty data. */
  readonly children?: ComponentChildren;
}

export function Nothing({ isKnown, problem = null, class: name = '', children }: Props) {
  if (problem === null && !isKnown) return <p class={`dim loading ${name}`}>Loading…</p>;
  return <p class={`dim ${name}`}>{problem ?? children}</p>;
}

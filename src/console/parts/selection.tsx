/** The bar below a list that shows the size of the selection and its actions. */
import type { ComponentChildren } from 'preact';
import { noTicks, type Ticks } from './ticks.ts';
import { count } from './wording.ts';

export function SelectionBar({
  number,
  detail,
  onTick,
  children,
}: {
  /** Number of selected rows. The bar is hidden at 0. */
  readonly number: number;
  /** What they have in common: `all pending`. */
  readonly detail?: ComponentChildren;
  readonly onTick: (ticks: Ticks) => void;
  /** Action buttons, labelled with the count, such as `Cancel 3 tasks`. */
  readonly children: ComponentChildren;
}) {
  if (number === 0) return null;
  return (
    <div class="bulk" role="group" aria-label="Selected">
      <p>
        <b>{count(number)} selected</b> <span class="dim">{detail}</span>
      </p>
      {children}
      <button class="button plain" onClick={() => onTick(noTicks)}>
        Clear
      </button>
    </div>
  );
}

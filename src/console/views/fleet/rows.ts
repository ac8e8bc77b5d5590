/** Hovering or focusing a row of the fleet map dims the bands that do not belong to it. */
import { signal } from '@preact/signals';
import type { Overview } from '../../api/shapes.ts';
import type { Strand } from './bands.ts';

export interface Pointed {
  readonly side: 'work' | 'member';
  readonly row: number;
}

/** The hovered or focused row, or null. */
export const pointed = signal<Pointed | null>(null);

/** Event handlers that track a row's hover and focus. */
export function pointing(side: Pointed['side'], row: number) {
  const enter = (): void => {
    pointed.value = { side, row };
  };
  const leave = (): void => {
    pointed.value = null;
  };
  return { onPointerEnter: enter, onPointerLeave: leave, onFocusIn: enter, onFocusOut: leave };
}

/** Whether this strand's tasks come from the row or go to it. */
export function belongs(
  { from, to }: Pick<Strand, 'from' | 'to'>,
  at: Pointed,
  { work, members, kinds, flows }: Pick<Overview, 'work' | 'members' | 'kinds' | 'flows'>,
): boolean {
  const own = at.side === 'work' ? from : to;
  if (own !== null) return own === at.row;
  const other = at.side === 'work' ? to : from;
  if (other === null) return false;
  // The strand lies on the other side of the leader, so check for any flow between the two rows.
  const [typeRow, receiverRow] = at.side === 'work' ? [at.row, other] : [other, at.row];
  const type = work[typeRow]?.type;
  const to_ = kinds.length > 0 ? kinds[receiverRow]?.name : members[receiverRow]?.id;
  return flows.some((flow) => flow.type === type && flow.to === to_);
}

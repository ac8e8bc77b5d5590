/** The tally as a bar. Its width is the electorate, and the vertical line marks the threshold. */
import type { Proposal } from '../../api/shapes.ts';
import { barsOf, hasSpace, type Bar } from './shares.ts';

export function SmallTally({ proposal }: { readonly proposal: Proposal }) {
  const [bar] = barsOf(proposal);
  return bar === undefined ? null : (
    <span class="tally small" role="img" aria-label={labelOf(bar)}>
      <Segments of={bar} />
    </span>
  );
}

export function BigTally({ bar }: { readonly bar: Bar }) {
  const { needed, needs, segments } = bar;
  const isBelow = !hasSpace(bar);
  return (
    <>
      <div class={`tally big ${isBelow ? 'bare' : ''}`} role="img" aria-label={`${labelOf(bar)}; ${needs}`}>
        <Segments of={bar} hasText={!isBelow} />
        <span
          class={`quorum ${needed > 0.8 ? 'late' : ''}`}
          style={{ '--at': `${100 * needed}%` }}
          data-label={needs}
        />
      </div>
      {isBelow && (
        <p class="counts" aria-hidden="true">
          {segments.map(({ text }) => (
            <span key={text}>{text}</span>
          ))}
        </p>
      )}
    </>
  );
}

function Segments({ of, hasText = false }: { readonly of: Bar; readonly hasText?: boolean }) {
  return (
    <>
      {of.segments.map(({ kind, weight, text }) => (
        <i key={text} class={kind} style={{ '--w': weight }}>
          {hasText && <span>{text}</span>}
        </i>
      ))}
    </>
  );
}

function labelOf({ segments }: Bar): string {
  return segments.map(({ text }) => text).join(', ');
}

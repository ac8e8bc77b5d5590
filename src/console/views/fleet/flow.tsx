/** Draws the fleet map's bands at the measured size, with the tasks that travel along them. */
import { useRef } from 'preact/hooks';
import type { Overview } from '../../api/shapes.ts';
import { Icon } from '../../parts/icon.tsx';
import { useSize } from '../../parts/size.ts';
import { time } from '../../state/shown.ts';
import { middlesOf, scaleOf, strandsOf, weave, type Band } from './bands.ts';
import { belongs, pointed } from './rows.ts';
import { Travellers } from './travellers.tsx';

export function Flow({
  fleet,
  works,
  members,
  skipped,
}: {
  readonly fleet: Overview;
  /** Relative row heights. */
  readonly works: readonly number[];
  readonly members: readonly number[];
  /** Number of rows at the top that receive no tasks. */
  readonly skipped: number;
}) {
  const [box, { width, height }] = useSize<HTMLDivElement>();
  const scale = useRef<number | null>(null);
  const groups = strandsOf(fleet);
  const thinnest = fleet.kinds.length === 0 ? 4 : 1.5;
  const middles = {
    height,
    works: middlesOf(works, height),
    members: middlesOf(members, height).slice(skipped),
  };
  if (height > 0) scale.current = scaleOf(groups, middles, scale.current);
  const bands = groups.flatMap((strands) =>
    weave(strands, { ...middles, scale: scale.current ?? 1, thinnest }),
  );
  const at = pointed.value;
  const isOff = (band: Band): boolean => at !== null && !belongs(band, at, fleet);
  return (
    <div class="links" ref={box} aria-hidden="true">
      {height > 0 && (
        <>
          <svg width={width} height={height}>
            {bands.map((band) => (
              <path
                key={band.key}
                class={`${band.kind} ${isOff(band) ? 'off' : ''}`}
                style={{ '--w': band.width }}
                d={pathOf(band, width)}
              />
            ))}
          </svg>
          {time.value === 'live' && (
            <Travellers bands={bands.filter((band) => !isOff(band))} width={width} height={height} />
          )}
          {bands
            .filter(({ kind }) => kind === 'held' || kind === 'paused')
            .map((band) => (
              <span
                key={band.key}
                class={`gate ${band.kind === 'paused' ? 'dim' : ''} ${isOff(band) ? 'off' : ''}`}
                style={{ '--at': `${band.gate}px` }}
              >
                <Icon of={band.kind === 'held' ? 'ballot' : 'pause'} />
              </span>
            ))}
        </>
      )}
    </div>
  );
}

function pathOf({ start, gate, end }: Band, width: number): string {
  const middle = width / 2;
  const into = start === null ? '' : `M0 ${start}${curve(0, start, middle, gate)}`;
  const out =
    end === null ? '' : `${start === null ? `M${middle} ${gate}` : ''}${curve(middle, gate, width, end)}`;
  return into + out;
}

function curve(x: number, y: number, toX: number, toY: number): string {
  const middle = (x + toX) / 2;
  return `C${middle} ${y} ${middle} ${toY} ${toX} ${toY}`;
}

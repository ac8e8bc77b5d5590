/** Draws counts as squares: filled for a task, outlined for a free slot. Large counts become a texture of small squares. */
import { count } from './wording.ts';

/** An agent's `total` slots. `isGone`: the agent is dead or has left. */
export function Squares({
  filled,
  total = filled,
  isGone = false,
  tone = '',
}: {
  readonly filled: number;
  readonly total?: number;
  readonly isGone?: boolean;
  readonly tone?: string;
}) {
  if (total > SQUARES_MAX) {
    const bad = tone === 'bad' ? filled : 0;
    return <Heap total={total} capacity={total - filled} bad={bad} rows={HEAP_ROWS} columns={HEAP_COLUMNS} />;
  }
  const slots = Array.from({ length: total }, (_, index) => {
    const state = isGone ? 'gone' : index < filled ? '' : 'capacity';
    return <i key={index} class={state} />;
  });
  const label = total === filled ? count(total) : `${count(filled)} of ${count(total)}`;
  return (
    <span class={`squares ${tone}`} role="img" aria-label={label}>
      {slots}
    </span>
  );
}

const SQUARES_MAX = 10;
/** Sized to fit beside a line of text. */
const HEAP_ROWS = 4;
const HEAP_COLUMNS = 16;
/** Size of a small square plus its gap, in pixels. */
export const STEP = 4;

/** The SVG patterns that fill heaps. Mount it once per page. */
export function Textures() {
  const kinds = ['task', 'capacity', 'bad', 'warn'] as const;
  return (
    <svg class="sprite" aria-hidden="true">
      {kinds.map((kind) => (
        <pattern key={kind} id={kind} width={STEP} height={STEP} patternUnits="userSpaceOnUse">
          <rect
            class={`p-${kind}`}
            {...(kind === 'capacity'
              ? { x: 0.5, y: 0.5, width: STEP - 2, height: STEP - 2 }
              : { width: STEP - 1, height: STEP - 1 })}
          />
        </pattern>
      ))}
    </svg>
  );
}

/** A block of squares, filled column by column: first tasks, then free slots (`capacity`), then `bad` ones. */
export function Heap({
  total,
  capacity = 0,
  bad = 0,
  rows = 14,
  columns = 120,
  zoom = 1,
}: {
  readonly total: number;
  readonly capacity?: number;
  readonly bad?: number;
  /** If the items exceed `rows` × `columns`, each square represents several. */
  readonly rows?: number;
  readonly columns?: number;
  /** Scale factor. */
  readonly zoom?: number;
}) {
  const scale = Math.max(1, Math.ceil(total / (columns * rows)));
  const squares = Math.ceil(total / scale);
  const height = Math.min(rows, squares);
  const width = Math.ceil(squares / height);
  const badFrom = squares - Math.ceil(bad / scale);
  const capacityFrom = Math.min(badFrom, Math.ceil((total - bad - capacity) / scale));
  const parts = [
    ['task', 0, capacityFrom],
    ['capacity', capacityFrom, badFrom],
    ['bad', badFrom, squares],
  ] as const;
  const size = { width: width * STEP, height: height * STEP };
  return (
    <svg
      class="heap"
      width={zoom * size.width}
      height={zoom * size.height}
      viewBox={`0 0 ${size.width} ${size.height}`}
      role="img"
      aria-label={count(total)}
    >
      {parts.map(([kind, from, to]) => (
        <path key={kind} d={outline(from, to, height)} fill={`url(#${kind})`} />
      ))}
    </svg>
  );
}

/** The outline of squares `from` to `to`, counted down each column. */
function outline(from: number, to: number, height: number): string {
  let path = '';
  for (let at = from; at < to;) {
    const top = at % height;
    const isWhole = top === 0 && to - at >= height;
    const wide = isWhole ? Math.floor((to - at) / height) : 1;
    const high = isWhole ? height : Math.min(height - top, to - at);
    const [x, y] = [Math.floor(at / height) * STEP, top * STEP];
    path += `M${x} ${y}h${wide * STEP}v${high * STEP}h${-wide * STEP}z`;
    at += isWhole ? wide * height : high;
  }
  return path;
}

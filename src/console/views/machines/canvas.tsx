/** The area in which a chart is laid out, zoomed and panned, with a link on each state. */
import { useLayoutEffect, useMemo, useRef, useState } from 'preact/hooks';
import { getOrMake } from '../../../lib/get-or-make.ts';
import { useSize } from '../../parts/size.ts';
import { count, plural } from '../../parts/wording.ts';
import { Chart, unitOf, type ChartMarks } from './chart.tsx';
import { isInside, isOfChild, type Diagram } from './diagram.ts';
import { busiestIn, foldableIn, folded } from './folding.ts';
import type { Box, Layout } from './layout.ts';
import { useLayout } from './layout-worker.ts';
import { labelOf } from './lit.ts';
import { Minimap } from './minimap.tsx';
import { FOLD_WIDTH, INSET, NAME_HEIGHT } from './sizes.ts';
import { fitOf } from './tiling.ts';
import { useZoom, ZOOM_STEP } from './zoom.ts';

interface Props extends ChartMarks {
  readonly name: string;
  readonly diagram: Diagram;
  /** What is counted, in the singular. */
  readonly noun: string;
  readonly selected: string | null;
  readonly hrefOf: (state: string) => string;
}

const MARGIN = 16;
const FIT_MAX = 1.4;
/** A chart that would have to be smaller than this to fit cannot be read. It opens at `READABLE`, around its current state. */
const FIT_MIN = 0.55;
const READABLE = 0.8;

/** Give each chart its own `key`, so that it opens at its own zoom. */
export function Canvas({ name, diagram, noun, selected, hrefOf, ...marks }: Props) {
  const [frame, size] = useSize<HTMLDivElement>();
  const viewport = useRef<HTMLDivElement>(null);
  const space = { width: size.width - 2 * MARGIN, height: size.height - 2 * MARGIN };
  const folds = useFolds(diagram, selected, marks);
  const { layout, problem } = useLayout(folds.shown, space);
  const whole = layout === null ? 1 : Math.min(FIT_MAX, fitOf(layout, space));
  const zoom = useZoom(viewport, { whole, initial: whole < FIT_MIN ? READABLE : whole });
  const [pointed, setPointed] = useState<string | null>(null);
  const [isExpanded, setExpanded] = useState(false);
  const { position, counts } = marks;
  const centre =
    layout === null ? undefined : centreOf(layout, selected ?? position?.states[0] ?? folds.first, counts);
  // Follows an instance that moves out of sight. Counts change too often to be followed.
  useLayoutEffect(() => {
    const view = viewport.current;
    if (view === null || centre === undefined) return;
    const x = MARGIN + zoom.scale * (centre.x + centre.width / 2);
    const y =
      MARGIN + zoom.scale * centre.y + Math.min(zoom.scale * centre.height, view.clientHeight - 60) / 2;
    const [left, top] = [x - view.clientWidth / 2, y - view.clientHeight / 2];
    const isSeen =
      Math.abs(left - view.scrollLeft) < view.clientWidth / 2 - 60 &&
      Math.abs(top - view.scrollTop) < view.clientHeight / 2 - 30;
    if (!isSeen) view.scrollTo(left, top);
  }, [layout, selected, position?.states[0]]);
  const where =
    position === null ? '' : `, in state ${position.states.filter((id) => !isOfChild(id)).join(' and ')}`;
  return (
    <>
      <div class={isExpanded ? 'frame expanded' : 'frame'} ref={frame}>
        <div
          class="viewport scroll"
          ref={viewport}
          tabIndex={0}
          role="group"
          aria-label="Diagram. Plus and minus zoom, 0 fits."
        >
          {layout === null ? (
            <p class={problem === null ? 'dim loading' : 'bad'}>{problem ?? 'Loading…'}</p>
          ) : (
            <div
              class="plane"
              style={{ width: `${layout.width * zoom.scale}px`, height: `${layout.height * zoom.scale}px` }}
            >
              <Chart
                label={`The statechart ${name}${where}`}
                focus={pointed ?? selected}
                {...{ diagram, layout, ...marks }}
              />
              {layout.boxes.filter(isLinked).map((box) => {
                const { id, description, isCounted } = box.node;
                const inIt = isCounted && counts.size > 0 ? `, ${plural(counts.get(id) ?? 0, noun)}` : '';
                return (
                  <a
                    key={id}
                    // Accessibility checkers take a relative link that is scrolled out of sight for a skip link.
                    href={location.origin + hrefOf(id)}
                    style={areaOf(box, layout)}
                    draggable={false}
                    aria-label={`State ${labelOf(diagram, id)}${inIt}`}
                    aria-current={id === selected ? 'true' : undefined}
                    title={description === null ? id : `${id}: ${description}`}
                    onPointerEnter={({ pointerType }) => pointerType === 'mouse' && setPointed(id)}
                    onPointerLeave={() => setPointed(null)}
                  />
                );
              })}
              {layout.boxes.map(
                ({ node, x, y }) =>
                  node.folded !== undefined && (
                    <button
                      key={`fold ${node.id}`}
                      type="button"
                      style={areaOf({ node, x, y, width: FOLD_WIDTH + INSET, height: NAME_HEIGHT }, layout)}
                      aria-label={`States in ${labelOf(diagram, node.id)}`}
                      aria-expanded={node.folded === 0}
                      onClick={() => folds.set([node.id], node.folded !== 0)}
                    />
                  ),
              )}
            </div>
          )}
        </div>
        {layout !== null && zoom.scale > whole && (
          <Minimap {...{ layout, viewport, position, counts }} scale={zoom.scale} />
        )}
      </div>
      <footer>
        <Legend
          noun={noun}
          unit={counts.size === 0 || layout === null ? null : unitOf(layout, counts)}
          path={position === null ? null : position.isPartial === true ? 'recent path' : 'path taken'}
          hasFailures={[...(marks.failures?.values() ?? [])].some((each) => each > 0)}
        />
        <div class="zoom" role="group" aria-label="Zoom">
          {folds.foldable.length > 0 && (
            <button
              type="button"
              class="button plain"
              onClick={() => folds.set(folds.foldable, !folds.isWhole)}
            >
              {folds.isWhole ? 'Fold all' : 'Unfold all'}
            </button>
          )}
          <button
            type="button"
            class="button plain"
            aria-label="Zoom out"
            onClick={() => zoom.by(1 / ZOOM_STEP)}
          >
            −
          </button>
          <span class="num">{Math.round(100 * zoom.scale)} %</span>
          <button type="button" class="button plain" aria-label="Zoom in" onClick={() => zoom.by(ZOOM_STEP)}>
            +
          </button>
          <button type="button" class="button plain" onClick={zoom.fit}>
            Fit
          </button>
          <button type="button" class="button plain expand" onClick={() => setExpanded(!isExpanded)}>
            {isExpanded ? 'Show sidebars' : 'Hide sidebars'}
          </button>
        </div>
      </footer>
    </>
  );
}

/** A large chart shows the insides of the states that are active, failed or selected, and of those that the user has unfolded. */
function useFolds(diagram: Diagram, selected: string | null, { position, counts, failures }: ChartMarks) {
  const [choices, setChoices] = useState<ReadonlyMap<string, boolean>>(new Map());
  const foldable = useMemo(() => foldableIn(diagram), [diagram]);
  // Counts change too often to be followed.
  const busiest = useRef<readonly string[]>([]);
  if (busiest.current.length === 0) busiest.current = busiestIn(diagram, counts, failures);
  const wanted = [...(position?.states ?? busiest.current), ...(selected === null ? [] : [selected])];
  const closed = foldable.filter(
    (id) => !(choices.get(id) ?? wanted.some((state) => state !== id && isInside(diagram, state, id))),
  );
  const drawn = useMemo(() => new Map<string, Diagram>(), [diagram]);
  return {
    foldable,
    shown: getOrMake(drawn, JSON.stringify(closed), () => folded(diagram, foldable, closed)),
    first: busiest.current[0],
    isWhole: closed.length === 0,
    set: (ids: readonly string[], isOpen: boolean) =>
      setChoices(new Map([...choices, ...ids.map((id) => [id, isOpen] as const)])),
  };
}

function isLinked({ node: { kind } }: Box): boolean {
  return kind !== 'start' && kind !== 'any' && kind !== 'history';
}

/** What to show first: the wanted state, else the fullest, else the start. */
function centreOf(
  { boxes }: Layout,
  wanted: string | undefined,
  counts: ChartMarks['counts'],
): Box | undefined {
  const weight = ({ node }: Box): number =>
    node.children.length > 0 || node.kind === 'final' ? -1 : (counts.get(node.id) ?? 0);
  return boxes.find(({ node }) => node.id === wanted) ?? boxes.toSorted((a, b) => weight(b) - weight(a))[0];
}

/** A state with children is clicked on its heading. */
function areaOf({ node, x, y, width, height }: Box, whole: Layout): Record<string, string> {
  const share = (part: number, all: number): string => `${(100 * part) / all}%`;
  return {
    left: share(x, whole.width),
    top: share(y, whole.height),
    width: share(width, whole.width),
    height: share(node.children.length > 0 ? NAME_HEIGHT - 4 : height, whole.height),
  };
}

/** `unit`: the instances that one square stands for, or null without squares. */
function Legend(props: {
  readonly noun: string;
  readonly unit: number | null;
  readonly path: string | null;
  readonly hasFailures: boolean;
}) {
  const { noun, unit, path, hasFailures } = props;
  return (
    <div class="legend" aria-hidden="true">
      {unit !== null && (
        <span>
          <i class="dot" />
          {unit === 1 ? `one ${noun}` : `up to ${count(unit)} ${noun}s`}
        </span>
      )}
      {hasFailures && (
        <span>
          <i class="dot failed" />
          failed
        </span>
      )}
      {path !== null && (
        <>
          <span>
            <i />
            {path}
          </span>
          <span>
            <i class="last" />
            last transition
          </span>
        </>
      )}
    </div>
  );
}

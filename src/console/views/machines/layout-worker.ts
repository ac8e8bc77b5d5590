/** Runs the layout in a worker, so that a large chart does not block the page. ELK is downloaded when it is first needed. */
import Elk, { type ElkNode } from 'elkjs/lib/elk-api.js';
import workerUrl from 'elkjs/lib/elk-worker.min.js?url';
import { useEffect, useState } from 'preact/hooks';
import type { Diagram } from './diagram.ts';
import { layOut, type Layout } from './layout.ts';
import { useLast } from './last.ts';
import type { Extent, Measure } from './sizes.ts';

const fonts = { name: '600 13px Inter, system-ui', small: '12px Inter, system-ui' };
const layouts = new WeakMap<Diagram, Layout>();
let running: ((graph: ElkNode) => Promise<ElkNode>) | null = null;

function engine(graph: ElkNode): Promise<ElkNode> {
  running ??= startWorker();
  return running(graph);
}

function startWorker(): NonNullable<typeof running> {
  const worker = new Worker(workerUrl);
  const elk = new Elk({ workerFactory: () => worker, algorithms: ['layered'] });
  const failure = new Promise<never>((_, reject) => {
    worker.addEventListener('error', () => {
      running = null;
      reject(new Error('The layout program could not be loaded. Reload the page.'));
    });
  });
  return (graph) => Promise.race([elk.layout(graph), failure]);
}

async function measurer(): Promise<Measure> {
  // If the font fails to load, the text is both measured and drawn in the fallback font.
  await Promise.allSettled([document.fonts.load(fonts.name)]);
  const context = document.createElement('canvas').getContext('2d');
  return (text, style) => {
    if (context === null) return 7 * text.length;
    context.font = fonts[style];
    return context.measureText(text).width;
  };
}

/** The layout is null until the first is ready, and then stays until the next is. A diagram is laid out once, for the space that it first had, so nothing jumps later. */
export function useLayout(
  diagram: Diagram,
  space: Extent,
): { layout: Layout | null; problem: string | null } {
  const [outcome, setOutcome] = useState<{ diagram: Diagram; problem: string | null } | null>(null);
  const hasSpace = space.width > 0 && space.height > 0;
  useEffect(() => {
    if (!hasSpace || layouts.has(diagram)) return undefined;
    let isShown = true;
    const run = async (): Promise<void> => {
      let problem: string | null = null;
      try {
        layouts.set(diagram, await layOut(diagram, { engine, measure: await measurer(), space }));
      } catch (error) {
        problem = `This chart cannot be drawn. ${error instanceof Error ? error.message : ''}`;
      }
      if (isShown) setOutcome({ diagram, problem });
    };
    void run();
    return () => {
      isShown = false;
    };
  }, [diagram, hasSpace]);
  const layout = useLast(layouts.get(diagram) ?? null);
  const problem = outcome?.diagram === diagram ? outcome.problem : null;
  return { layout: problem === null ? layout : null, problem };
}

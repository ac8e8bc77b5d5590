/** Memoisation for components with many instances. */
import { Component, type VNode } from 'preact';

/** Wraps a component so that it re-renders only when a prop, compared shallowly, or a signal that it reads changes. */
export function steady<Draw extends (props: never) => VNode>(draw: Draw): Draw {
  const Drawing = draw as unknown as (props: object) => VNode;
  class Steady extends Component<object> {
    override shouldComponentUpdate(next: object): boolean {
      const before = new Map(Object.entries(this.props));
      return Object.entries(next).some(([name, value]) => before.get(name) !== value);
    }

    override render(): VNode {
      return <Drawing {...this.props} />;
    }
  }
  return Steady as unknown as Draw;
}

/**
 * Runs in the browser before the page. Reports content security policy violations, and keyboard focus that is lost or invisible.
 * Defines `wide()`, `unreachable()` and `moving()` for tests.
 */

addEventListener('securitypolicyviolation', ({ violatedDirective, blockedURI }) => {
  console.error(`the policy refuses ${violatedDirective} ${blockedURI}`);
});

/** A state that lasts this many frames is not a transition. */
const FRAMES = 5;
let hasKeys = false;
let last = null;
let faults = 0;

addEventListener('pointerdown', () => (hasKeys = false), true);
addEventListener(
  'keydown',
  () => {
    if (hasKeys) return;
    [hasKeys, last] = [true, focused()];
    requestAnimationFrame(look);
  },
  true,
);

function look() {
  if (!hasKeys) return;
  requestAnimationFrame(look);
  const now = focused();
  const fault = now === null ? last !== null && 'lost' : !isMarked(now) && 'not to be seen';
  last = now ?? last;
  faults = fault === false ? 0 : faults + 1;
  if (faults === FRAMES) console.error(`the focus is ${fault}: ${last.cloneNode().outerHTML}`);
}

function focused() {
  return document.activeElement === document.body ? null : document.activeElement;
}

function isMarked(element) {
  // Such a box has one field, whose caret shows the focus.
  if (element.matches('.box input')) return true;
  const { outlineStyle, outlineWidth } = getComputedStyle(element.closest('.field') ?? element);
  return outlineStyle !== 'none' && parseFloat(outlineWidth) >= 1;
}

/** Elements that scroll sideways, except rows of links and drawings, which are meant to. */
globalThis.wide = () =>
  [...document.querySelectorAll(':not(nav, .scroll)')]
    .filter((each) => each.scrollWidth > each.clientWidth && scrolls(each))
    .map((each) => each.cloneNode().outerHTML);

function scrolls(element) {
  return element === document.documentElement || /auto|scroll/.test(getComputedStyle(element).overflowX);
}

/** Elements that animate when they appear or change. */
globalThis.moving = () =>
  [...document.querySelectorAll('*')]
    .filter((each) => {
      const { animationName, transitionDuration } = getComputedStyle(each);
      return animationName !== 'none' || parseFloat(transitionDuration) > 0;
    })
    .map((each) => each.cloneNode().outerHTML);

/** Controls that are covered or clipped at every scroll position. */
globalThis.unreachable = () =>
  [...document.querySelectorAll('main :is(a, button, input, select)')]
    .filter((each) => each.checkVisibility({ visibilityProperty: true }) && !canBePressed(each))
    .map((each) => each.outerHTML);

function canBePressed(element) {
  element.scrollIntoView({ block: 'center', inline: 'center' });
  const [box] = element.getClientRects();
  const hit = box && document.elementFromPoint(box.left + box.width / 2, box.top + box.height / 2);
  return Boolean(hit) && (element.contains(hit) || hit === element.closest('label'));
}

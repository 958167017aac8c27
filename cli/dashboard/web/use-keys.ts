import { useLayoutEffect } from 'preact/hooks';

/** Page-wide shortcuts. Typing, the arrow keys of other controls and the browser's own shortcuts take precedence. */
export function useKeys(actions: Readonly<Record<string, () => void>>): void {
  useLayoutEffect(() => {
    const onKey = (event: KeyboardEvent): void => {
      const { key, target } = event;
      const action = actions[key];
      if (action === undefined || event.ctrlKey || event.metaKey || event.altKey) return;
      if (document.querySelector('dialog[open]') !== null) return;
      const owners = key.startsWith('Arrow') ? 'input, select, aside' : 'input:not([type=range]), select';
      if (key !== 'Escape' && target instanceof Element && target.closest(owners) !== null) return;
      event.preventDefault();
      action();
    };
    document.addEventListener('keydown', onKey);
    return () => document.removeEventListener('keydown', onKey);
  });
}

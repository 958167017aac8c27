import cytoscape from 'cytoscape';
import { sizeOf, type Point, type Route } from '../../view/geometry.ts';
import { isFaulty } from '../../view/health.ts';
import { colour } from '../theme.ts';
import type { Layout } from './use-layout.ts';

export interface CanvasEvents {
  /** The ID is undefined for the background. */
  readonly onTap: (id: string | undefined) => void;
  readonly onHover: (id: string | undefined) => void;
  readonly onDrag: (id: string, to: Point) => void;
}

const fitPadding = 50;
/** With more edges, healthy ones are drawn faintly and show their label only on hover or focus. */
export const clearEdgesMax = 21;
const fitZoomMax = 1.15;

/**
 * Cytoscape draws the edges and handles the pointer. Its nodes are invisible: boxes and labels are HTML in an overlay that follows
 * the viewport, so that the keyboard and screen readers can reach them.
 */
export class Canvas {
  readonly #cy: cytoscape.Core;
  #key = '';
  /** Until the user pans or zooms, the viewport keeps the whole map in view. */
  #isFitted = true;

  constructor(container: HTMLElement, overlay: HTMLElement, events: { readonly current: CanvasEvents }) {
    const cy = cytoscape({ container, minZoom: 0.15, maxZoom: 2.5, autounselectify: true, boxSelectionEnabled: false });
    this.#cy = cy;
    cy.on('viewport', () => {
      overlay.style.transform = `translate(${cy.pan().x}px, ${cy.pan().y}px) scale(${cy.zoom()})`;
      overlay.style.setProperty('--zoom', `${cy.zoom()}`);
    });
    cy.on('tap', ({ target }) => events.current.onTap(target === cy ? undefined : target.id()));
    cy.on('mouseover', '*', ({ target }) => events.current.onHover(target.id()));
    cy.on('mouseout', '*', () => events.current.onHover(undefined));
    cy.on('drag', 'node', ({ target }) => events.current.onDrag(target.id(), { ...target.position() }));
    cy.on('dragpan scrollzoom pinchzoom drag', () => (this.#isFitted = false));
    cy.on('resize', () => this.#isFitted && this.fit());
  }

  applyTheme(): void {
    this.#cy.style(stylesheet());
  }

  draw({ graph, positions, key }: Layout, routes: readonly Route[], selected: string | undefined): void {
    const nodes = graph.nodes.map((node) => ({
      data: { id: node.id, ...sizeOf(node) },
      position: { x: 0, y: 0, ...positions.get(node.id) },
    }));
    const isCrowded = graph.edges.filter(({ selection }) => selection).length > clearEdgesMax;
    const edges = routes.map(({ edge, bend }) => {
      const { id, source, target, health, selection, bytesPerSecond } = edge;
      const width = isFaulty(edge) ? 4.5 : Math.min(4, 1.2 + Math.log10(1 + bytesPerSecond) / 3);
      const classes = [selection?.kind ?? 'attachment', health, bytesPerSecond > 0 ? 'busy' : 'idle'];
      if (isCrowded) classes.push('faint');
      if (id === selected) classes.push('selected');
      return { data: { id, source, target, bend, width }, classes: classes.join(' ') };
    });
    this.#cy.json({ elements: { nodes, edges } });
    if (key !== this.#key || (this.#isFitted && !this.#isVisible(this.#cy.nodes()))) this.fit();
    this.#key = key;
  }

  fit(): void {
    this.#cy.fit(undefined, fitPadding);
    if (this.#cy.zoom() > fitZoomMax) this.#cy.zoom(fitZoomMax).center();
    this.#isFitted = true;
  }

  zoomBy(factor: number): void {
    const renderedPosition = { x: this.#cy.width() / 2, y: this.#cy.height() / 2 };
    this.#cy.zoom({ level: this.#cy.zoom() * factor, renderedPosition });
    this.#isFitted = false;
  }

  panBy(x: number, y: number): void {
    this.#cy.panBy({ x, y });
    this.#isFitted = false;
  }

  scrollTo(id: string): void {
    const element = this.#cy.getElementById(id);
    if (!this.#isVisible(element)) this.#cy.center(element);
  }

  destroy(): void {
    this.#cy.destroy();
  }

  #isVisible(elements: Pick<cytoscape.Collection, 'renderedBoundingBox'>): boolean {
    const { x1, y1, x2, y2 } = elements.renderedBoundingBox();
    return x1 >= 0 && y1 >= 0 && x2 <= this.#cy.width() && y2 <= this.#cy.height();
  }
}

function stylesheet(): cytoscape.StylesheetJson {
  const line = (name: string): cytoscape.Css.Edge => ({
    'line-color': colour(name),
    'target-arrow-color': colour(name),
  });
  const fault: cytoscape.Css.Edge = {
    'line-style': 'dashed',
    'line-dash-pattern': [12, 6],
    'line-opacity': 1,
    'z-index': 2,
  };
  return [
    {
      selector: 'node',
      style: {
        shape: 'round-rectangle',
        width: 'data(width)',
        height: 'data(height)',
        'background-opacity': 0,
        'overlay-opacity': 0,
      },
    },
    {
      selector: 'edge',
      style: {
        ...line('line'),
        width: 'data(width)',
        'curve-style': 'unbundled-bezier',
        'edge-distances': 'node-position',
        'control-point-distances': 'data(bend)',
      },
    },
    { selector: ':loop', style: { 'loop-direction': '90deg', 'loop-sweep': '24deg', 'control-point-step-size': 84 } },
    { selector: '.connections', style: { 'target-arrow-shape': 'triangle', 'arrow-scale': 1.1 } },
    { selector: '.ok.busy', style: { ...line('traffic'), 'z-index': 1 } },
    { selector: '.unknown', style: { 'line-style': 'dashed', 'line-dash-pattern': [2, 4] } },
    { selector: '.attachment', style: { ...line('network'), events: 'no' } },
    { selector: '.faint', style: { 'line-opacity': 0.5 } },
    { selector: '.degraded', style: { ...line('degraded'), ...fault } },
    { selector: '.failed', style: { ...line('failed'), ...fault } },
    {
      selector: '.selected',
      style: { 'underlay-color': colour('accent'), 'underlay-opacity': 0.16, 'underlay-padding': 9 },
    },
  ];
}

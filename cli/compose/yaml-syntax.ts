import { Composer, CST, Lexer, LineCounter, Parser, type ParsedNode, type YAMLError } from 'yaml';
import { checkDepth, limits } from './limits.ts';
import { FatalProblem, type Place } from './tree.ts';

export type PlaceAt = (offset: number) => Place;

export function placesIn(text: string, file: string, directory: string): PlaceAt {
  const lines = new LineCounter();
  lines.addNewLine(0);
  for (let end = text.indexOf('\n'); end >= 0; end = text.indexOf('\n', end + 1)) lines.addNewLine(end + 1);
  return (offset) => {
    const { line, col } = lines.linePos(offset);
    return { file, line, column: col, directory };
  };
}

/** The root node of each document, with untyped scalars and unresolved aliases. Throws at the first syntax error. */
export function* yamlDocuments(text: string, placeAt: PlaceAt): Generator<ParsedNode | null> {
  // The library's check for duplicate keys is quadratic, so the caller does its own.
  const composer = new Composer({ schema: 'failsafe', uniqueKeys: false, strict: false, resolveKnownTags: false });
  for (const { errors, contents } of composer.compose(syntaxTrees(tokenize(text, placeAt), placeAt))) {
    const error = errors.find((one) => !isTolerated(one));
    if (error !== undefined) throw syntaxError(placeAt(error.pos[0]), error.message);
    yield contents;
  }
}

function isTolerated({ code, message }: YAMLError): boolean {
  return code === 'MISSING_CHAR' && message.startsWith('Comments must be separated');
}

function syntaxError(at: Place, message: string): FatalProblem {
  const reason = message.replace(' in block collection must be sufficiently indented and', ' must');
  return new FatalProblem(at, `invalid YAML: ${reason.charAt(0).toLowerCase()}${reason.slice(1, 200)}`);
}

function* syntaxTrees(tokens: readonly string[], placeAt: PlaceAt): Generator<CST.Token> {
  const parser = new Parser();
  for (const token of tokens) {
    for (const tree of parser.next(token)) {
      if (tree.type === 'error') throw syntaxError(placeAt(tree.offset), tree.message);
      yield tree;
    }
    // The stack also holds the document and the current scalar.
    if (parser.stack.length > limits.depth) checkDepth(parser.stack.length - 2, placeAt(parser.offset), 'YAML');
  }
  yield* parser.end();
}

/** Tokens that the lexer inserts; they take no room in the source. */
const markers = new Set<string>([CST.DOCUMENT, CST.FLOW_END, CST.SCALAR]);
const entryIndicators = new Set([':', '-', '?', ',']);

/** Lexing is much cheaper than parsing, so an oversized file is refused here. */
function tokenize(text: string, placeAt: PlaceAt): string[] {
  const tokens: string[] = [];
  let entries = 0;
  let previous = '';
  new LenientLexer().scan(text, (token, offset) => {
    tokens.push(token);
    if (!entryIndicators.has(token)) return;
    if (token !== ',' || previous !== ':') entries += 1;
    previous = token;
    if (entries > limits.fileEntries) {
      throw new FatalProblem(
        placeAt(offset),
        `the file exceeds the limit of ${limits.fileEntries} keys and list items`,
      );
    }
  });
  return tokens;
}

/**
 * Docker Compose ignores indentation inside quotes and brackets and reads the dash in `[wget, -O, -]` as a string. YAML 1.2 allows neither,
 * and the library has no option for them. So this overrides the lexer's required indentation, which is private state: the version
 * of the library is pinned and resolve.test.ts covers it.
 */
class LenientLexer extends Lexer {
  requiredIndent = 0;
  #atQuote = false;

  static {
    Object.defineProperty(this.prototype, 'indentNext', {
      get(this: LenientLexer): number {
        return this.#atQuote || this.#inFlow() ? 0 : this.requiredIndent;
      },
      set(this: LenientLexer, value: number): void {
        this.requiredIndent = value;
      },
    });
  }

  scan(text: string, emit: (token: string, end: number) => void): void {
    let offset = 0;
    let previous = '';
    let skip = 0;
    for (const token of this.lex(text)) {
      if (!markers.has(token)) offset += token.length;
      const next = text.charAt(offset);
      this.#atQuote = (next === '"' || next === "'") && /^[ \t]+$/.test(token);
      const isDash = token === '-' && previous !== CST.SCALAR && this.#inFlow() && /[,\]}]/.test(next);
      if (isDash) emit(CST.SCALAR, offset);
      if (skip === 0) emit(token, offset);
      // Between such a dash and a comma, the library emits a scalar marker and an empty scalar.
      skip = isDash && next === ',' ? 2 : Math.max(0, skip - 1);
      previous = token;
    }
  }

  #inFlow(): boolean {
    return Reflect.get(this, 'flowLevel') !== 0;
  }
}

// SPDX-License-Identifier: Apache-2.0
// The types that all modules share. Only tsc reads this file.

/** What `h()` accepts as a child. It leaves out null, undefined and false. */
type Content = Node|string|number|null|undefined|false|Content[];

/** A value from the management API. Its schema is in /api/v1/openapi.json. */
type Json = any;

/** The person in front of the screen. */
interface Reader {
  /** The answer of GET /auth/me; `{anonymous: true}` for a visitor; null on the sign-in screen. */
  me: Json;
  may(domain: string, action: string): boolean;
  mayRepo(repository: string, action: string): boolean;
  reload(): Promise<void>;
  /** Sends a change, confirms it and shows the screen again. */
  send(method: string, path: string, body?: Json): Promise<void>;
  go(address: string): Promise<void>;
}

interface View {
  title: string;
  content: Content[];
}

/** `parts`: the variable parts of the address. */
type ScreenMaker = (parts: string[], query: URLSearchParams, reader: Reader) => Promise<View>;

/** The mark of the object with this name or id, if it comes from a file. */
type SourceTag = (name: string|number) => Content;

type Tone = ''|'good'|'warn'|'bad'|'info';

/** A link of a menu, from a feature.json. */
interface MenuLink {
  menu: string;
  order: number;
  text: string;
  href: string;
  icon?: string;
  /** A regular expression for further addresses at which the link is the current one. */
  also?: string;
  /** The reader needs each of these permissions: [domain, action]. */
  needs?: [string, string][];
  /** Visitors who have not signed in do not get it. */
  users?: boolean;
  /** A regular expression for the types of repositories that have this tab. */
  types?: string;
}

interface Feature {
  /** Address → "MODULE#FUNCTION", where MODULE is a path in console/. */
  routes?: Record<string, string>;
  links?: MenuLink[];
}

/** A field of a form. `type` names a widget of form.js, unless the field brings its own `widget`. */
interface Field {
  name: string;
  type?: string;
  widget?: (field: Field, value: Json) => Widget;
  /** Turn the stored value into the widget's value, and back. */
  toWidget?: (stored: Json) => Json;
  fromWidget?: (entered: Json) => Json;
  /** Further keys of the request that this field fills. Their errors appear at this field. */
  fills?: string[];
  [option: string]: Json;
}

interface Widget {
  element: HTMLElement;
  read(): Json;
  /** The element is a fieldset with its own legend. */
  group?: boolean;
  /** Shown below the element. */
  more?: Content;
}

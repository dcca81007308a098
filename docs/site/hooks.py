"""MkDocs hooks that turn Markdown written for the repository into a site that needs no other host."""

import logging
import os
import posixpath
import re
import subprocess
from pathlib import Path

import api
import examples
from mkdocs.config.defaults import MkDocsConfig
from mkdocs.exceptions import PluginError
from mkdocs.structure.files import File, Files, InclusionLevel
from mkdocs.structure.pages import Page

ROOT = Path(__file__).resolve().parents[2]
LOG = logging.getLogger("mkdocs.hooks")
# Files whose place in the site does not follow from their place in the repository.
MOVED = {
    "README.md": "index.md",
    "docs/README.md": "contents.md",
    "docs/site/site.css": "assets/site.css",
    "Sources/Console/Web/icon.svg": "assets/logo.svg",
    "openapi.yaml": "openapi.yaml",
}
ORIGINS = {location: path for path, location in MOVED.items()}
MERMAID = "assets/mermaid.min.js"
# deploy/site installs this.
MERMAID_SOURCE = Path(os.environ["MERMAID_PACKAGE"]) / "artoo_mermaid/assets/mermaid.min.js"
# The folder of the site that has the linked files from outside docs/.
SOURCES = "source/"
RELATIVE_LINK = re.compile(r"(?<=\]\()[\w.][^)\s#:]*(?=[#)])")
CODE_OR_LIST_ITEM = re.compile(r"(?m)^```(?s:.*?)^```|^(?P<marker>- |\d\. ).*\n(?:(?:  .*)?\n)*")
SEARCH_WORKER = re.compile(r"assets/javascripts/workers/search\.\w+\.min\.js")
EXTERNAL_RESOURCE = re.compile(r'<[^>]+\ssrc="((?:https?:)?//[^"]*)"')


def is_source(path: str) -> bool:
    """Whether the path is a part of the repository that the site only has if a page links to it."""
    is_documentation = path in MOVED or (path.startswith("docs/") and not path.startswith("docs/site"))
    return not is_documentation and not path.startswith("..") and (ROOT / path).exists()


def location_of(path: str) -> str:
    """The place in the site of a path in the repository."""
    if not is_source(path):
        return MOVED.get(path, path.removeprefix("docs/"))
    # Web hosts omit names that begin with a dot.
    location = SOURCES + path.replace("/.", "/").removeprefix(".")
    if (ROOT / path).is_dir():
        return f"{location}/index.md"
    # Browsers show a text file, but would download or run other types.
    return location if path.endswith((".json", ".yaml")) else f"{location}.txt"


def resolve(link: str, page: File) -> str:
    """The path in the repository that a page's link refers to."""
    origin = ORIGINS.get(page.src_uri, f"docs/{page.src_uri}")
    return posixpath.normpath(posixpath.join(posixpath.dirname(origin), link))


def relative_link(path: str, page_location: str) -> str:
    return posixpath.relpath(location_of(path), posixpath.dirname(page_location) or ".")


def tracked_files(directory: str) -> list[str]:
    """Asks Git, so that the site never publishes build output or local secrets."""
    result = subprocess.run(["git", "ls-files", "-z", "--", directory], cwd=ROOT, capture_output=True, text=True)
    if result.returncode != 0:
        raise PluginError(f"The site can only be built in a Git clone: {result.stderr.strip()}")
    return [path for path in result.stdout.split("\0") if (ROOT / path).is_file()]


def listing(directory: str, paths: list[str]) -> str:
    location = location_of(directory)
    lines = ["---", "search: { exclude: true }", "---", f"# {directory}", ""]
    lines += [f"- [`{posixpath.relpath(path, directory)}`]({relative_link(path, location)})" for path in paths]
    return "\n".join(lines)


def add_linked_sources(files: Files, config: MkDocsConfig) -> None:
    """Copies the examples and sources that pages link to, so that they match the site's version."""
    targets = {
        resolve(link, page)
        for page in files.documentation_pages()
        for link in RELATIVE_LINK.findall(page.content_string)
    }
    copies = set()
    for path in filter(is_source, sorted(targets)):
        if (ROOT / path).is_dir():
            paths = tracked_files(path)
            content = listing(path, paths)
            files.append(
                File.generated(config, location_of(path), content=content, inclusion=InclusionLevel.NOT_IN_NAV)
            )
            copies.update(paths)
        else:
            copies.add(path)
    for path in filter(is_source, sorted(copies)):
        files.append(File.generated(config, location_of(path), abs_src_path=str(ROOT / path)))


def indent_list_item(block: re.Match[str]) -> str:
    """GitHub aligns an item's further lines with its text, but MkDocs requires four spaces."""
    if not block["marker"]:
        return block[0]
    return block[0].replace("\n" + " " * len(block["marker"]), "\n    ")


def extend_search_worker(files: Files) -> None:
    """The theme has no setting that changes a query."""
    [worker] = [file for file in files if SEARCH_WORKER.fullmatch(file.src_uri)]
    extension = (ROOT / "docs/site/search.js").read_text(encoding="utf-8")
    worker.content_string = f'"use strict";{{\n{extension}}}\n{worker.content_string}'


def on_config(config: MkDocsConfig) -> None:
    """Generates the API reference, and lists its pages where the navigation has its index."""
    pages = api.Reference((ROOT / "openapi.yaml").read_text(encoding="utf-8")).pages()
    config.extra["api_pages"] = pages
    [reference] = [section["Reference"] for section in config.nav if "Reference" in section]
    reference[reference.index({"API": [api.INDEX]})] = {"API": list(pages)}


def on_files(files: Files, config: MkDocsConfig) -> Files:
    files.remove(files.src_uris["README.md"])
    for path, location in MOVED.items():
        files.append(File.generated(config, location, abs_src_path=str(ROOT / path)))
    for location, content in config.extra["api_pages"].items():
        files.append(File.generated(config, location, content=content))
    files.append(File.generated(config, MERMAID, abs_src_path=str(MERMAID_SOURCE)))
    add_linked_sources(files, config)
    extend_search_worker(files)
    return files


def on_page_markdown(markdown: str, page: Page, config: MkDocsConfig, files: Files) -> str:
    location = page.file.src_uri
    if location.startswith(SOURCES):
        return markdown
    for prefix, boost in config.extra["search_boost"].items():
        if location.startswith(prefix):
            page.meta.setdefault("search", {})["boost"] = boost
    for line in examples.wide_lines(markdown):
        LOG.warning(f"{location} has code that is wider than {examples.COLUMNS_MAX} columns: {line}")

    def relocate(link: re.Match[str]) -> str:
        path = resolve(link[0], page.file)
        if path == "openapi.yaml":
            return relative_link(f"docs/{api.INDEX}", location)
        # MkDocs reports a link whose target is missing.
        return relative_link(path, location) if (ROOT / path).exists() else link[0]

    markdown = CODE_OR_LIST_ITEM.sub(indent_list_item, markdown)
    return examples.with_tabs(RELATIVE_LINK.sub(relocate, markdown))


def on_page_content(html: str, page: Page, config: MkDocsConfig, files: Files) -> str:
    if external := EXTERNAL_RESOURCE.search(html):
        raise PluginError(f"{page.file.src_uri} loads {external[1]} from another host. Put the file into docs/.")
    if 'class="mermaid"' not in html:
        return html
    # The theme fetches Mermaid from a CDN unless the page has loaded it. It is large, so other pages don't.
    return f'{html}<script src="{files.src_uris[MERMAID].url_relative_to(page.file)}"></script>'

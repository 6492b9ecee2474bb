# SPDX-License-Identifier: Apache-2.0
"""Lists what the C++ headers of a release declare, as the checks of released_names.cc. Needs python3-clang."""

import re

from clang.cindex import AccessSpecifier, AvailabilityKind, CursorKind, Index, RefQualifierKind, TranslationUnit

PRODUCT = ("client", "common", "gateway", "node", "services", "tools")
RECORDS = (CursorKind.CLASS_DECL, CursorKind.STRUCT_DECL, CursorKind.ENUM_DECL)
ALIASES = (CursorKind.TYPE_ALIAS_DECL, CursorKind.TYPEDEF_DECL)
VALUES = (CursorKind.FIELD_DECL, CursorKind.VAR_DECL, CursorKind.ENUM_CONSTANT_DECL)
TEMPLATES = (CursorKind.CLASS_TEMPLATE, CursorKind.FUNCTION_TEMPLATE, CursorKind.TYPE_ALIAS_TEMPLATE_DECL)


def spell(kind):
    text = kind.get_canonical().spelling.replace("std::basic_string<char>", "std::string")
    text = re.sub(r"absl::(debian\d|lts_\d+)::", "absl::", text).replace("unsigned long", "uint64_t")
    return re.sub(r"\bballast::| (?=[&*])", "", text).replace("unsigned int", "uint32_t")


def argument_lists(function):
    """With all arguments, and with only the required ones."""
    parameters = list(function.get_arguments())
    required = [one for one in parameters if all(token.spelling != "=" for token in one.get_tokens())]
    return {", ".join(f"Arg<{spell(one.type)}>()" for one in some) for some in (parameters, required)}


def calls(function, scope):
    if function.kind == CursorKind.CONSTRUCTOR:
        if function.semantic_parent.is_abstract_record():
            return []
        callee = scope[:-2]
    elif function.kind == CursorKind.CXX_METHOD and not function.is_static_method():
        reference = "&&" if function.type.get_ref_qualifier() == RefQualifierKind.RVALUE else "&"
        callee = f"Arg<{'const ' * function.is_const_method()}{scope[:-2]}{reference}>().{function.spelling}"
    else:
        callee = scope + function.spelling
    return [f"VALUE({callee}({arguments}))" for arguments in argument_lists(function)]


def checks(parent, scope, tree):
    for child in parent.get_children():
        name = scope + child.spelling
        if (not child.spelling or not str(child.location.file).startswith(str(tree))
                or child.access_specifier in (AccessSpecifier.PRIVATE, AccessSpecifier.PROTECTED)
                or child.availability == AvailabilityKind.NOT_AVAILABLE):
            continue
        if child.kind == CursorKind.NAMESPACE:
            yield from checks(child, name + "::", tree)
        elif child.semantic_parent is None or child.semantic_parent.kind != parent.kind:
            continue  # a definition outside of its class
        elif child.kind in ALIASES:
            yield f"TYPE({name})"
        elif child.kind in RECORDS and child.is_definition() and "<" not in child.displayname:
            yield f"TYPE({name})"
            yield from checks(child, name + "::", tree)
        elif child.kind in VALUES:
            yield f"VALUE({name})"
        elif child.kind in TEMPLATES and parent.kind == CursorKind.NAMESPACE:
            yield f"TEMPLATE({name})"
        elif child.kind in (CursorKind.FUNCTION_DECL, CursorKind.CXX_METHOD, CursorKind.CONSTRUCTOR):
            yield from calls(child, scope)


def header_names(tree, flags):
    """The #include lines of all headers, and the checks. `flags` find the libraries and generated headers."""
    includes = sorted(f'#include "{path.relative_to(tree)}"' for top in PRODUCT for path in tree.glob(f"{top}/**/*.h"))
    arguments = ["-std=c++20", "-ferror-limit=0", f"-I{tree}", *flags]
    unit = Index.create().parse("all.cc", arguments, [("all.cc", "\n".join(includes))],
                                TranslationUnit.PARSE_SKIP_FUNCTION_BODIES)
    for diagnostic in unit.diagnostics:
        if diagnostic.severity >= diagnostic.Error:
            print(diagnostic)
    spaces = [child for child in unit.cursor.get_children() if child.spelling == "ballast"]
    return set(includes), {check for space in spaces for check in checks(space, "", tree)}

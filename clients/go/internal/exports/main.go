// Exports prints the exported API of the package in a directory, one line per declaration or field.
// tools/client-api.sh compares the output with each release's API.
package main

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"log"
	"os"
	"path/filepath"
	"strings"
)

func main() {
	paths, err := filepath.Glob(filepath.Join(os.Args[1], "*.go"))
	if err != nil {
		log.Fatal(err)
	}
	for _, path := range paths {
		if strings.HasSuffix(path, "_test.go") {
			continue
		}
		file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.SkipObjectResolution)
		if err != nil {
			log.Fatal(err)
		}
		ast.Inspect(file, dropParameterNames)
		for _, declaration := range file.Decls {
			switch it := declaration.(type) {
			case *ast.FuncDecl:
				printFunction(it)
			case *ast.GenDecl:
				for _, spec := range it.Specs {
					printSpec(it.Tok, spec)
				}
			}
		}
	}
}

// Parameter and result names are omitted, because callers do not depend on them.
func dropParameterNames(node ast.Node) bool {
	if function, ok := node.(*ast.FuncType); ok {
		for _, list := range []*ast.FieldList{function.Params, function.Results} {
			if list == nil {
				continue
			}
			var unnamed []*ast.Field
			for _, field := range list.List {
				for i := 0; i < max(1, len(field.Names)); i++ {
					unnamed = append(unnamed, &ast.Field{Type: field.Type})
				}
			}
			list.List = unnamed
		}
	}
	return true
}

func printFunction(function *ast.FuncDecl) {
	receiver, isExported := "", function.Name.IsExported()
	if function.Recv != nil {
		owner := types.ExprString(function.Recv.List[0].Type)
		receiver, isExported = "("+owner+") ", isExported && token.IsExported(strings.TrimPrefix(owner, "*"))
	}
	if isExported {
		signature := strings.TrimPrefix(types.ExprString(function.Type), "func")
		fmt.Printf("func %s%s%s%s\n", receiver, function.Name, typeParameters(function.Type.TypeParams), signature)
	}
}

func printSpec(kind token.Token, spec ast.Spec) {
	switch it := spec.(type) {
	case *ast.ValueSpec:
		for _, name := range it.Names {
			if name.IsExported() && it.Type != nil {
				fmt.Println(kind, name, types.ExprString(it.Type))
			} else if name.IsExported() {
				fmt.Println(kind, name)
			}
		}
	case *ast.TypeSpec:
		if it.Name.IsExported() {
			printType(it)
		}
	}
}

// An interface is printed as one line, because adding a method breaks the types that implement it.
func printType(spec *ast.TypeSpec) {
	head := spec.Name.Name + typeParameters(spec.TypeParams)
	if spec.Assign.IsValid() {
		head += " ="
	}
	structure, ok := spec.Type.(*ast.StructType)
	if !ok {
		fmt.Println("type", head, types.ExprString(spec.Type))
		return
	}
	fmt.Println("type", head, "struct")
	for _, field := range structure.Fields.List {
		if len(field.Names) == 0 {
			fmt.Println("type", spec.Name, "embeds", types.ExprString(field.Type))
		}
		for _, name := range field.Names {
			if name.IsExported() {
				fmt.Printf("field %s.%s %s\n", spec.Name, name, types.ExprString(field.Type))
			}
		}
	}
}

func typeParameters(list *ast.FieldList) string {
	if list == nil {
		return ""
	}
	var parameters []string
	for _, field := range list.List {
		for _, name := range field.Names {
			parameters = append(parameters, name.Name+" "+types.ExprString(field.Type))
		}
	}
	return "[" + strings.Join(parameters, ", ") + "]"
}

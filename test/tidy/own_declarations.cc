// Speeds up clang-tidy by hiding system headers from its checks. test/tidy/lint loads this plugin.
//
// The checks normally traverse everything that a file includes, mostly the standard library, where they report nothing.
// Traversing only our own declarations takes a fifth of the time. The static analyzer is not affected.
//
// Only one kind of finding is lost: a library's class that is forward-declared in our namespace by mistake. Code that
// uses such a declaration fails to compile anyway.
#include <clang/AST/ASTConsumer.h>
#include <clang/AST/ASTContext.h>
#include <clang/Frontend/FrontendPluginRegistry.h>

namespace {

class OwnDeclarations : public clang::ASTConsumer {
  bool HandleTopLevelDecl(clang::DeclGroupRef group) override {
    for (clang::Decl* each : group) {
      const bool is_own = !each->getASTContext().getSourceManager().isInSystemHeader(each->getLocation());
      // clang passes template instantiations here too. The second condition skips those that lie inside a namespace or
      // class, because the checks already reach each instantiation through its template.
      if (is_own && each->getLexicalDeclContext()->isTranslationUnit()) own_.push_back(each);
    }
    return true;
  }
  void HandleTranslationUnit(clang::ASTContext& context) override { context.setTraversalScope(own_); }

  std::vector<clang::Decl*> own_;
};

class BeforeTheChecks : public clang::PluginASTAction {
  std::unique_ptr<clang::ASTConsumer> CreateASTConsumer(clang::CompilerInstance&, llvm::StringRef) override {
    return std::make_unique<OwnDeclarations>();
  }
  bool ParseArgs(const clang::CompilerInstance&, const std::vector<std::string>&) override { return true; }
  ActionType getActionType() override { return AddBeforeMainAction; }
};

const clang::FrontendPluginRegistry::Add<BeforeTheChecks> plugin("own-declarations", "");

}  // namespace
